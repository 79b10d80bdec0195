// Coalesces the reads of a hot key at one consistency level, on their clients' node, whether or not it is a replica.
//
// The reads wait together for a ReadRound, which is one ordinary read at that level. It returns the row, or confirms
// the row that this node has cached. Each read then runs its own handler on that row, using the coordinator's time.
//
// A round answers only the reads that arrived before it started, so it shows every write that was acknowledged before
// any of them. The cached row alone never answers a read, because it could be stale.
//
// A row that is too large to cache stays on its replicas. The round is then the client's command itself, and only
// identical commands share it.

using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.HotKeys.Coalescing;

internal sealed class SharedReads(CoalescedKey key)
{
    /// <summary>The most rounds in flight. An additional round starts only when the previous one is late.</summary>
    private const int RoundsMax = 3;

    /// <summary>How long a row that was too large to cache is assumed to stay so.</summary>
    private const int LargeMs = 1_000;

    /// <summary>
    /// A round answers at least this many reads, however long its row is. Above that, the number depends on the row's
    /// length, because each handler may scan the whole row and all run without yielding.
    /// </summary>
    private const int ReadsPerRoundMin = 256;

    private readonly Queue<Request> _waiting = new();
    private readonly List<ReadRound> _rounds = [];
    private long _readCount; // all reads so far, including those in _waiting
    private long _coveredReads; // the read count when the last round began
    private long _askedMicros; // when the last round began
    private long _largeUntilMicros;
    private bool _runsCommand; // the row is too large to cache, so rounds run the client's own command
    private uint _lateRounds; // each late round selects a different replica

    public bool IsIdle => _waiting.Count == 0 && _rounds.TrueForAll(static round => round.IsFree);

    public IEnumerable<Request> Waiting => _waiting;

    private ShardForHotKeys Shard => key.Shard;

    private long Answered => _readCount - _waiting.Count;

    /// <summary>
    /// Whether a request may share a round. Internal commands may not, nor may reads that must not count as an access
    /// to the key, because a round always does.
    /// </summary>
    public static bool MayShare(Request request) =>
        request.Kind == CommandKind.Read && !request.Spec.Has(CommandFlags.Internal)
        && KeyAccessTracker.IsAccess(request);

    /// <summary>Whether sharing reads is useful. It is not if the local replica can answer alone.</summary>
    public static bool IsWorthIt(ShardCore shard, Request request) => shard.View.Map is { Nodes.Count: > 1 } map
        && (!map.IsReplica(request.Partition, shard.View.Self)
            || Levels.Required(request.ReadLevel, map.ReplicasPerPartition) > 1);

    public bool TryTake(Request request)
    {
        if (_waiting.Count >= Shard.Options.WaitersPerKeyMax)
            return false;
        if (_waiting.Count == 0)
            _runsCommand = Shard.Now.MonotonicMicros < _largeUntilMicros;
        if (_runsCommand && !HasSameAnswer(request))
        {
            SendToReplica(request, Shard.Turn); // Turn counts the shard's batches of inputs, so the replica varies
            return true;
        }
        _waiting.Enqueue(request);
        _readCount++;
        key.Wake(); // schedules AnswerRounds and BeginRound for the end of this batch of inputs
        return true;
    }

    public void AnswerRounds()
    {
        foreach (ReadRound round in _rounds)
        {
            if (round.HasReply)
                Answer(round);
        }
    }

    public void BeginRound()
    {
        if (_waiting.Count == 0)
            return;
        bool isAwaited = Answered < _coveredReads;
        if ((isAwaited
                && Shard.Now.MonotonicMicros - _askedMicros <= Shard.Options.SpeculativeReadMs * Instant.MicrosPerMs)
            || FreeRound() is not { } next)
            return;
        _lateRounds += isAwaited ? 1u : 0;
        (_coveredReads, _askedMicros) = (_readCount, Shard.Now.MonotonicMicros);
        SendToReplica(next.Begin(_waiting.Peek(), _readCount, _runsCommand), (ulong)Shard.View.Self + (uint)key.Id + _lateRounds);
    }

    /// <summary>Drops the cached state, so that this object can serve another key.</summary>
    public void Forget()
    {
        _largeUntilMicros = 0;
        foreach (ReadRound round in _rounds)
            round.Forget();
    }

    /// <summary>
    /// Whether a request is deterministic and identical to the waiting requests, so that it can share their reply.
    /// </summary>
    private bool HasSameAnswer(Request request)
    {
        if (request.Spec.Tips.Contains(CommandTips.Nondeterministic[0]))
            return false;
        if (!_waiting.TryPeek(out Request? first))
            return true;
        bool isSame = request.Spec.Number == first.Spec.Number && request.Protocol == first.Protocol
            && request.Arguments.Count == first.Arguments.Count;
        for (int index = 1; isSame && index < first.Arguments.Count; index++)
            isSame = request.Arguments[index].SequenceEqual(first.Arguments[index]);
        return isSame;
    }

    private ReadRound? FreeRound()
    {
        ReadRound? free = _rounds.Find(static round => round.IsFree);
        if (free is null && _rounds.Count < RoundsMax)
            _rounds.Add(free = new ReadRound(key));
        return free;
    }

    // The choice is an arbitrary number that selects one of the suitable replicas.
    private void SendToReplica(Request request, ulong choice) =>
        Shard.Route(request, Shard.View.NotMemberError is null
            ? Router.AnyReader(Shard.View, request.Partition, Shard.CanServe(request), request.HasLocalLevel, choice)
            : Router.None);

    // Answers the reads that the round covers. If round.IsReady, their replies may be sent at once. Otherwise they may
    // reveal a local write that is not durable yet, and have to wait for the log.
    private void Answer(ReadRound round)
    {
        bool isError = ReplyReader.IsError(round.Reply);
        long done = 0, fullAt = (long)Shard.Outbox.ReplyBytes.Length + key.Registry.SharedBytesMax;
        if (ReplyHandle.Is(round.Reply))
        {
            // A cursor has only one reader, so the other reads run by themselves.
            if (Answered < round.CoveredReads && _waiting.Peek().Streaming == ReplyStreaming.Accepted)
                Shard.Replies.Send(_waiting.Dequeue(), round.Reply, refused: false, round.IsReady);
            while (_waiting.TryDequeue(out Request? read))
                SendToReplica(read, Shard.Turn);
        }
        else if (isError || round.RunsCommand)
        {
            for (; Answered < round.CoveredReads && (isError || Shard.Outbox.ReplyBytes.Length <= fullAt); done++)
            {
                if (done > 0 && !isError)
                    Shard.KeyStats.CountLookup(found: true);
                Shard.Replies.Send(_waiting.Dequeue(), round.Reply, refused: false, round.IsReady);
            }
        }
        else if (round.TryRow(out RowView row, out long reachedMs))
        {
            key.ObserveWriters(row);
            long doneMax = Math.Max(ReadsPerRoundMin, key.Registry.SharedBytesMax / Math.Max(row.Length, 1));
            for (; Answered < round.CoveredReads && done < doneMax && Shard.Outbox.ReplyBytes.Length <= fullAt; done++)
                Answer(_waiting.Dequeue(), row, Shard.Now with { EarliestMs = reachedMs }, round.IsReady);
        }
        else
        {
            _largeUntilMicros = Shard.Deadline(LargeMs);
            while (_waiting.TryDequeue(out Request? read))
                SendToReplica(read, Shard.Turn);
        }
        if (Answered < round.CoveredReads)
            _coveredReads = Answered; // the remaining reads need a new round
        key.Registry.CountCoalesced(reads: (int)Math.Max(done - 1, 0));
        round.End();
    }

    // Runs one read's handler on the row. isReady means that its reply need not wait for the local log.
    private void Answer(Request read, in RowView row, Instant now, bool isReady)
    {
        var context = new ReadContext(read, now, Shard.Replies.Begin(read));
        context.MapSource = Shard;
        context.MutableRow = row;
        context.EvaluateLiveness();
        read.Spec.OnRead!(context);
        ReadOperation.CountHitOrMiss(Shard.ForQuorum, read, context.IsLive);
        Shard.Replies.End(read, refused: false, isReady);
    }
}
