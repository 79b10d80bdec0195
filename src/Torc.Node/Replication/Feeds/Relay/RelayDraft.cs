using Torc.Core.Feeds;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// Builds the rows of a <see cref="RelayBatch"/>, which moves change feed entries from per-key outbox rows into a
/// stream, on a <see cref="Workspace"/> (uncommitted working copies of rows). Each outbox counts as a separate
/// transaction there, so an outbox that is in use can be left out. Call <see cref="Clear"/> before anything else uses
/// the shard.
/// </summary>
internal sealed class RelayDraft(ShardForFeeds shard)
{
    private const int RetainedBytesMax = 128 << 10;

    private readonly Workspace _workspace =
        new(shard.ForExecution, shard.Transactions.Fetched) { IsFeedRelay = true };
    private readonly CommandSpec _peek = shard.Commands.Find(RelaySteps.Peek)!;
    private readonly Request _step = new();
    private readonly ByteWriter _reply = new(), _entries = new();

    public bool HasEntries => _entries.Length > 0;

    /// <summary>The row that must still be fetched from another shard for the last key, if any.</summary>
    public FetchedRow? RowToFetch => _workspace.MissingRows.FirstOrDefault();

    /// <summary>
    /// Returns why a key cannot be used now, for example because it is locked or not fetched yet, or None.
    /// </summary>
    public Obstacle Check(byte keyspace, byte[] key, Version priority)
    {
        _workspace.Priority = priority;
        _workspace.BeginTransaction();
        _workspace.Declare(keyspace, key);
        return _workspace.Obstacle;
    }

    /// <summary>Takes the entries of an outbox that fit, and sets <see cref="PendingOutbox.EmptiedVersion"/>.</summary>
    public Obstacle Take(PendingOutbox outbox, Version priority)
    {
        _workspace.Priority = priority;
        _workspace.BeginTransaction();
        outbox.EmptiedVersion = Version.None;
        int before = _entries.Length;
        TransactionRow row = _workspace.Find(FeedKeys.OutboxKeyspace, outbox.Key);
        bool isRead = _workspace.Obstacle == Obstacle.None && TryTake(outbox, row);
        if (!isRead)
            _entries.Truncate(before);
        if (_entries.Length == before)
            _workspace.DiscardTransaction();
        // NeedsHolds means that only a pessimistic transaction, which locks its keys first, can move this outbox.
        return isRead || _workspace.Obstacle != Obstacle.None ? _workspace.Obstacle : Obstacle.NeedsHolds;
    }

    /// <summary>Appends the entries to the stream. Returns the keys of the batch, or null if that failed.</summary>
    public BatchKey[]? Seal(StreamRelay relay)
    {
        _workspace.BeginTransaction();
        TransactionRow stream = _workspace.Find(relay.Feed.StorageId, relay.Key);
        BeginStep(shard.Commands.Find(RelaySteps.Trim)!, stream);
        _step.Arguments.Add(relay.FeedArgument);
        NumberArgument.Add(_step.Arguments, (ulong)_entries.Length);
        if (_workspace.Obstacle != Obstacle.None || !TryRunStep(stream))
            return null;
        BeginStep(shard.Commands.Find(RelaySteps.Append)!, stream);
        _step.Arguments.Add(relay.FeedArgument);
        _step.Arguments.Add(_entries.Written);
        if (!TryRunStep(stream) || !_workspace.TryBuildPatches())
            return null;
        // Moving entries does not count as a change in the keyspace statistics.
        BatchKey[] keys = [.. _workspace.Rows.Select(
            row => row.ToBatchKey(shard.Rows.Chunks, shard.Now.EarliestMs, shard.ScratchRow) with { Changes = 0 })];
        Array.Reverse(keys); // put the stream first, because a batch's outcome is recorded in its first key's partition
        return keys;
    }

    public void Clear()
    {
        _workspace.Clear();
        _step.Arguments.Clear();
        _reply.ClearAndTrim(RetainedBytesMax);
        _entries.ClearAndTrim(RetainedBytesMax);
    }

    private bool TryTake(PendingOutbox outbox, TransactionRow row)
    {
        Version version = row.Base!.Value.ReadVersion;
        // A row that is older than the version in the outbox's report is stale, and is rejected below. A sole replica
        // is never stale, but it deletes rows without a tombstone, which leaves no version. Treat that as current.
        if (shard.View.Map!.MembersOf(row.Partition).Length == 1 && row.Version.IsNone)
            version = outbox.Report.Version;
        int bytesMax = RelaySteps.BytesMaxOf(shard.RecordBytesMax);
        BeginStep(_peek, row);
        NumberArgument.Add(_step.Arguments, (ulong)bytesMax);
        if (version < outbox.Report.Version || !TryRunStep(row))
            return false;
        var peeked = new PeekedEntries(_reply.Written);
        if (!peeked.TryAddTo(_entries, bytesMax))
            return true;
        if (!peeked.HasMore)
        {
            outbox.EmptiedVersion = version;
            row.Replace(default);
            return true;
        }
        BeginStep(shard.Commands.Find("ltrim")!, row);
        NumberArgument.Add(_step.Arguments, (ulong)peeked.Count);
        _step.Arguments.Add("-1"u8);
        return TryRunStep(row);
    }

    private void BeginStep(CommandSpec spec, TransactionRow row)
    {
        _step.Spec = spec;
        _step.Kind = spec.Kind;
        _step.Keyspace = row.StorageKeyspace;
        _step.Arguments.Clear();
        _step.Arguments.Add(spec.NameBytes);
        _step.Arguments.Add(row.Key);
        _step.RouteByKey(1, shard.View.Map!);
    }

    private bool TryRunStep(TransactionRow row)
    {
        _reply.Clear();
        _workspace.Run(row, _step, _reply);
        return _workspace.Obstacle == Obstacle.None && !ReplyReader.IsError(_reply.Written);
    }
}
