// Sends the transactions of this node's clients to their home (the shard that runs all transactions on some busy, or
// contended, keys), and distributes the results. An envelope is one such message. It carries the transactions (calls)
// of several series, each of which is a sequence that must commit in order, such as a pipeline.
//
// An envelope is sent once, and the home commits some leading calls of it in one batch, or none. The other calls may
// run again only after the home's reply, or after the outcome has been recovered from the replicated request record
// (Settlement). That row stores either the envelope's results or its cancellation, whichever commits first. Once a
// settlement has begun, the home's reply is ignored, and the record is reused only after the settlement has ended.

using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Transactions.Homes;

internal sealed class Envelopes(ShardForHomes shard)
{
    /// <summary>
    /// The maximum number of envelopes in flight to one partition, since each needs its own request record. With more
    /// than one, a call need not wait for the round trip of an earlier envelope.
    /// </summary>
    private const int RecordsPerPartition = 4;

    private const int CallsMax = 512, BytesMax = 256 << 10;

    /// <summary>After this many canceled envelopes, a series runs on this node.</summary>
    private const int CancelsMax = 2;

    private readonly Dictionary<ushort, HomeQueue> _queues = [];
    private readonly Dictionary<Version, Envelope> _sent = [];
    private readonly Queue<HomeQueue> _due = new();
    private readonly ByteWriter _calls = new();

    public EnvelopeCounts Counts { get; private set; }

    /// <summary>Queues a series for the home of a partition. The next <see cref="Advance"/> sends it.</summary>
    public void Add(TransactionSeries series, ushort partition)
    {
        if (!_queues.TryGetValue(partition, out HomeQueue? queue))
            _queues.Add(partition, queue = new HomeQueue(partition, RequestRecord.TagOf(shard.View.Map!, partition)));
        queue.Waiting.Enqueue(new Entry(series));
        Schedule(queue);
    }

    /// <summary>
    /// Sends the queued series for which a request record is free. Returns false if there was nothing to do.
    /// </summary>
    public bool Advance()
    {
        bool hasWork = _due.Count > 0;
        while (_due.TryDequeue(out HomeQueue? queue))
        {
            queue.IsDue = false;
            while (queue.Waiting.Count > 0 && queue.FreeRecords.Count > 0)
                Send(queue);
        }
        return hasWork;
    }

    /// <summary>Handles a home's reply. Returns false if it is malformed.</summary>
    public bool TryHandleReply(ushort from, ReadOnlySpan<byte> body)
    {
        if (!EnvelopeReply.TryRead(body, out EnvelopeReply reply))
            return false;
        if (_sent.GetValueOrDefault(reply.Id) is not { Settlement: null } envelope || envelope.Home != from)
            return true;
        if (reply.Outcome is EnvelopeOutcome.Returned or EnvelopeOutcome.UnknownScript)
            shard.WriteCounts.CountReturnedEnvelope();
        if (reply.Outcome == EnvelopeOutcome.Returned)
            End(envelope, RunHere);
        else if (reply.Outcome == EnvelopeOutcome.UnknownScript)
            End(envelope, entry => SendWithScripts(envelope.Queue, entry));
        else if (reply.Outcome == EnvelopeOutcome.Unknown || !TryDeliver(envelope, reply.Results))
            Settle(envelope);
        return true;
    }

    /// <summary>Handles the reply to a <see cref="RecordQuery"/>. Returns false if it is malformed.</summary>
    public bool TryHandleRecord(ReadOnlySpan<byte> body)
    {
        if (!EnvelopeReply.TryRead(body, out EnvelopeReply reply))
            return false;
        _sent.GetValueOrDefault(reply.Id)?.Settlement?.OnRecord(reply);
        return true;
    }

    public void OnPeerDown(ushort node)
    {
        foreach (Envelope envelope in _sent.Values.Where(sent => sent.Home == node).ToArray())
            Settle(envelope);
    }

    public void OnTick()
    {
        foreach (Envelope envelope in _sent.Count == 0 ? [] : _sent.Values.ToArray())
        {
            if (envelope.Settlement is { } settlement)
                settlement.OnTick();
            else if (shard.View.IsStalled(envelope.Home) || shard.Now.MonotonicMicros > envelope.DeadlineMicros)
                Settle(envelope);
            else
                shard.Stalls.Watch(envelope.Home);
        }
    }

    private void Schedule(HomeQueue queue)
    {
        if (!queue.IsDue)
            _due.Enqueue(queue);
        queue.IsDue = true;
    }

    /// <summary>Builds and sends one envelope. It always removes at least one series from the queue.</summary>
    private void Send(HomeQueue queue)
    {
        List<(Entry Entry, int Calls)> members = [];
        ushort? home = null;
        int calls = 0;
        _calls.ClearAndTrim(BytesMax);
        while (calls < CallsMax && _calls.Length < BytesMax && queue.Waiting.TryDequeue(out Entry? entry))
        {
            ushort? own = entry.Series.IsAbandoned ? null : shard.Homes.RemoteHomeOf(entry.Series);
            int written = own is null ? 0 : WriteCalls(entry, CallsMax - calls);
            if (written == 0)
            {
                RunHere(entry);
                continue;
            }
            // The envelope goes to one node. Prefer the home of a series with contended keys, because the other series
            // can run on any replica of the partition.
            home = home is null || entry.Series.Route is { IsBusy: true } ? own : home;
            members.Add((entry, written));
            calls += written;
        }
        if (home is { } node)
            Send(queue, node, members);
    }

    private int WriteCalls(Entry entry, int countMax)
    {
        TransactionSeries series = entry.Series;
        int count = 0;
        for (; count < countMax && series.CommittedCount + count < series.Count && _calls.Length < BytesMax; count++)
        {
            int start = _calls.Length;
            CallTraits traits = (count > 0 ? CallTraits.SameConnection : 0)
                | (series.ClientsOnBusyKeys > 0 ? CallTraits.BusyKeys : 0);
            if (series.TryWriteCall(series.CommittedCount + count, traits, entry.SendsScripts, _calls)
                && _calls.Length - start <= BytesMax)
                continue;
            _calls.Truncate(start);
            break;
        }
        return count;
    }

    private void Send(HomeQueue queue, ushort home, List<(Entry Entry, int Calls)> members)
    {
        int number = queue.FreeRecords.Pop();
        byte[] name = RequestRecord.NameOf(queue.Tag, shard.View.Self, shard.Index, number);
        var record = new RequestRecord(queue.Partition, name, shard.Clock.Stamp(shard.Now, Version.None));
        long deadlineMicros = shard.Deadline(shard.Options.OperationTimeoutMs);
        _sent.Add(record.Id, new Envelope(queue, number, record, home, members, deadlineMicros));
        Counts = Counts with { Sent = Counts.Sent + 1 };
        PeerBuffer to = shard.Outbox.Immediate(home);
        ByteWriter body = to.Begin(PeerMessageKind.Envelope, queue.Partition);
        new EnvelopeHeader(record, (ushort)shard.Index, shard.Homes.SettingsDigest).Write(body);
        body.Write(_calls.Written);
        to.End();
        shard.WriteCounts.CountSentEnvelope();
    }

    private void Settle(Envelope envelope)
    {
        if (envelope.Settlement is not null)
            return;
        envelope.Settlement = new Settlement(shard, envelope.Record, results => OnSettled(envelope, results));
        envelope.Settlement.Begin();
    }

    private void OnSettled(Envelope envelope, byte[]? results)
    {
        Counts = Counts.WithSettlement(results);
        if (results is [])
        {
            shard.WriteCounts.CountSettlement(SettlementResult.Cancelled);
            End(envelope, entry => OnCanceled(envelope.Queue, entry));
        }
        else if (results is not null && TryDeliver(envelope, results))
        {
            shard.WriteCounts.CountSettlement(SettlementResult.Committed);
        }
        else
        {
            shard.WriteCounts.CountSettlement(SettlementResult.Unknown);
            Free(envelope);
            foreach ((Entry entry, int calls) in envelope.Members)
                entry.Series.OnEnded(unknown: calls);
        }
    }

    /// <summary>Gives the results to their series, and sends the calls without a result again.</summary>
    private bool TryDeliver(Envelope envelope, ReadOnlySpan<byte> bytes)
    {
        if (CallResult.ReadAll(bytes, shard.Commands) is not { Count: > 0 } results)
            return false;
        shard.WriteCounts.Count(WriteRoute.Home, results.Count(static result => !result.WasSkipped));
        int first = 0;
        foreach ((Entry entry, int calls) in envelope.Members)
        {
            TransactionSeries series = entry.Series;
            for (int index = first; index < Math.Min(first + calls, results.Count); index++)
            {
                if (!results[index].WasSkipped)
                    series.TakeResult(series.CommittedCount++, results[index]);
            }
            entry.SendsScripts &= first >= results.Count;
            first += calls;
        }
        End(envelope, entry => Continue(envelope.Queue, entry));
        return true;
    }

    private void End(Envelope envelope, Action<Entry> next)
    {
        Free(envelope);
        foreach ((Entry entry, _) in envelope.Members)
            next(entry);
    }

    private void Free(Envelope envelope)
    {
        _sent.Remove(envelope.Record.Id);
        envelope.Queue.FreeRecords.Push(envelope.Number);
        Schedule(envelope.Queue);
    }

    private static void Continue(HomeQueue queue, Entry entry)
    {
        if (entry.Series.CommittedCount < entry.Series.Count)
            queue.Waiting.Enqueue(entry);
        else
            entry.Series.OnEnded(unknown: 0);
    }

    private void SendWithScripts(HomeQueue queue, Entry entry)
    {
        if (entry.SendsScripts)
            RunHere(entry);
        else
            queue.Waiting.Enqueue(entry);
        entry.SendsScripts = true;
    }

    private void OnCanceled(HomeQueue queue, Entry entry)
    {
        if (++entry.Cancels < CancelsMax)
            queue.Waiting.Enqueue(entry);
        else
            RunHere(entry);
    }

    private void RunHere(Entry entry) => shard.Transactions.Add(entry.Series);

    /// <summary>The series that wait for one partition's home.</summary>
    private sealed class HomeQueue(ushort partition, int tag)
    {
        public ushort Partition => partition;

        /// <summary>The hash tag that puts the request records into this partition.</summary>
        public int Tag => tag;

        public Queue<Entry> Waiting { get; } = new();

        public Stack<int> FreeRecords { get; } = new(Enumerable.Range(0, RecordsPerPartition).Reverse());

        public bool IsDue { get; set; }
    }

    private sealed class Entry(TransactionSeries series)
    {
        public TransactionSeries Series => series;

        /// <summary>The home lacks a script, so the next envelope has source texts instead of their hashes.</summary>
        public bool SendsScripts { get; set; }

        public int Cancels { get; set; }
    }

    private sealed record Envelope(
        HomeQueue Queue, int Number, RequestRecord Record, ushort Home, List<(Entry Entry, int Calls)> Members,
        long DeadlineMicros)
    {
        public Settlement? Settlement { get; set; }
    }
}
