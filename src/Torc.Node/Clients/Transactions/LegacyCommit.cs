using System.Text;
using Torc.Core.Replication;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Clients.Transactions;

/// <summary>Commits a transaction: sends its changed keys to their coordinators, one batch per partition.</summary>
/// <remarks>
/// This is the legacy protocol below cluster level (feature version) 7, and is not atomic across partitions. A hold,
/// which reserves a key at its coordinator, is lost if that coordinator dies before the write. If no key was changed,
/// the transaction can then run again. Otherwise the batch is sent once more, and the next coordinator writes it if its
/// keys are unchanged since they were read.
/// </remarks>
/// <param name="context">The client's command.</param>
/// <param name="now">The time at which the transaction ran.</param>
/// <param name="alwaysBatches">
/// Whether to commit even one key as a batch, which can be dropped if another coordinator preempts it. A single-key
/// write would be completed instead, perhaps after a key that the transaction only read has changed.
/// </param>
internal sealed class LegacyCommit(PlanContext context, Instant now, bool alwaysBatches)
{
    /// <summary>
    /// The maximum size of a batch, which is also limited to half a log record. Larger changes are sent key by key.
    /// </summary>
    private const int BatchBytesMax = 4 << 20;

    private readonly List<Batch> _batches = [], _holdLost = [];
    private readonly Dictionary<int, Batch> _inFlight = []; // by "part", the request's sequence number
    private Batch[] _afterManifests = [];
    private Phase _phase;
    private int _keys, _keysWritten;
    private byte[]? _error;

    private enum Phase
    {
        Writing,

        /// <summary>Some batches were written, and those that had lost their holds are sent once more.</summary>
        WritingAgain,
    }

    public bool IsOver => _inFlight.Count == 0;

    public bool IsCommitted => _keysWritten == _keys;

    /// <summary>Whether a hold was lost but no key was changed, so that the transaction can be retried.</summary>
    public bool MayRunAgain => _keysWritten == 0 && _error is null;

    /// <summary>The reply to the client when not all keys were written.</summary>
    public byte[] Error
    {
        get
        {
            if (_keysWritten == 0)
                return _error ?? "BUSY the transaction kept losing its locks and changed nothing; try again"u8.ToArray();
            string cause = _error is null ? "" : $": {((ReadOnlySpan<byte>)_error).Text()}";
            string changed = $"{_keysWritten} of {_keys} keys were changed, and the others may not have been";
            return Encoding.ASCII.GetBytes($"TIMEOUT the outcome is not known: {changed}{cause}");
        }
    }

    public void Begin(IEnumerable<TransactionRow> changed)
    {
        TransactionRow[] rows = [.. changed];
        _keys = rows.Length;
        Group(rows);
        WriteManifestsFirst();
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (!_inFlight.Remove(part, out Batch? batch))
            return; // the reply to the release of a key
        OnWritten(batch, reply);
    }

    private void Group(TransactionRow[] changed)
    {
        int bytesMax = Math.Min(BatchBytesMax, context.Session.Node.Shards[0].RecordBytesMax / 2);
        ILookup<int, TransactionRow> byPartition = changed.ToLookup(static row => row.Manifest is null ? row.Partition : -1);
        foreach (IGrouping<int, TransactionRow> rows in byPartition)
        {
            bool areManifests = rows.Key < 0;
            if (!areManifests && rows.Sum(static row => (long)row.Bytes + row.Key.Length) <= bytesMax)
                _batches.Add(new Batch([.. rows], IsManifest: false, IsKeyWrite: rows.Count() == 1 && !alwaysBatches));
            else
                _batches.AddRange(rows.Select(row => new Batch([row], areManifests, IsKeyWrite: true)));
        }
    }

    /// <summary>
    /// Writes the chunk manifests of large values first. A manifest is refused if its chunks are gone, so it must
    /// succeed before anything, such as the source of a RENAME, is deleted.
    /// </summary>
    private void WriteManifestsFirst()
    {
        List<Batch> manifests = _batches.FindAll(static batch => batch.IsManifest);
        if (manifests.Count > 0)
            _afterManifests = [.. _batches.Where(static batch => !batch.IsManifest)];
        Write(Phase.Writing, manifests.Count > 0 ? manifests : _batches);
    }

    private void OnWritten(Batch batch, ReadOnlySpan<byte> reply)
    {
        if (ReplyReader.IsNull(reply))
            _holdLost.Add(batch);
        else if (!ReplyReader.IsError(reply))
            _keysWritten += batch.Rows.Length;
        else if (_error is null || reply.StartsWith("-TIMEOUT"u8)) // an unknown outcome outweighs any refusal
            _error = ReplyReader.ErrorText(reply).ToArray();
        if (IsOver && _afterManifests.Length > 0)
        {
            if (_keysWritten > 0)
                Write(Phase.Writing, _afterManifests);
            else
                Release(_afterManifests);
            _afterManifests = [];
        }
        if (IsOver && _keysWritten > 0 && _phase == Phase.Writing)
            Write(Phase.WritingAgain, _holdLost);
    }

    private void Write(Phase phase, IEnumerable<Batch> batches)
    {
        _phase = phase;
        foreach (Batch batch in batches)
        {
            Request request = batch.IsKeyWrite ? KeyRequest(batch.Rows[0]) : BatchRequest(batch.Rows);
            request.MayBeApplied = phase == Phase.WritingAgain; // the first attempt may have taken effect
            _inFlight.Add(context.Issue(request), batch);
        }
    }

    /// <summary>Releases holds, without waiting for the replies.</summary>
    private void Release(IEnumerable<Batch> batches)
    {
        foreach (Batch batch in batches)
        {
            foreach (TransactionRow row in batch.Rows)
                context.Issue(HoldRequest(HoldCommands.Release, row));
        }
    }

    private Request HoldRequest(string command, TransactionRow row) =>
        HoldCommands.NewRequest(context, command, row.Keyspace, row.Key, row.HoldId);

    private Request KeyRequest(TransactionRow row)
    {
        Request request = HoldRequest(CommitKeyCommand.Name, row);
        CommitKeyCommand.Add(request.Arguments, row.ValueAt(now.EarliestMs), row.Version, row.Stamp);
        return request;
    }

    private Request BatchRequest(TransactionRow[] rows)
    {
        Request request = context.NewRequest(CommitBatchCommand.Name);
        request.Keyspace = rows[0].Keyspace;
        request.ReadLevel = ConsistencyLevel.Quorum;
        request.WriteLevel = Levels.AtLeastGlobalQuorum(request.WriteLevel);
        foreach (TransactionRow row in rows)
        {
            TransactionValue value = row.ValueAt(now.EarliestMs);
            CommitBatchCommand.Add(request.Arguments, row.StorageKeyspace, row.Key, row.HoldId, value, row.Stamp);
        }
        return request;
    }

    /// <summary>Keys of one partition that are written atomically.</summary>
    private sealed record Batch(TransactionRow[] Rows, bool IsManifest, bool IsKeyWrite);
}
