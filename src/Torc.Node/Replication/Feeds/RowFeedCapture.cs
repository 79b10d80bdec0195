using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Paging;

namespace Torc.Node.Replication.Feeds;

/// <summary>
/// Records the changes that a transaction's commands make to a row, for the change feeds that cover its key.
/// </summary>
/// <remarks>
/// A commit also removes any expired value or hash fields from the rows that it writes. So the first change of a row is
/// preceded by an entry for that expiry. Time stands still within the transaction, so nothing else expires later.
/// A large hash loses only the expired fields that an edit names, so each such edit is preceded by its own entry.
/// So is a command that deletes or replaces the hash.
/// </remarks>
/// <param name="feeds">
/// The feeds that cover the key. Empty if this node runs the commands for another node's transaction, which then writes
/// the entries.
/// </param>
/// <param name="values">The values (old, new or both) that any of the feeds includes in its entries.</param>
internal sealed class RowFeedCapture(FeedDefinition[] feeds, FeedValues values)
{
    /// <summary>The bit of <see cref="Options"/> for <see cref="MayExtendInChunks"/>.</summary>
    private const byte ExtendsInChunks = 0x80;

    private int _takenValueBytes;

    public FeedDefinition[] Feeds => feeds;

    public FeedValues Values => values;

    /// <summary>Whether the outbox has no room for the values of further changes, so they are not collected.</summary>
    public bool OmitsValues { get; set; }

    /// <summary>
    /// Whether a command may extend a string beyond the record size. The result is a chunk manifest, on which no other
    /// command can run, so the command must be the only one of its transaction.
    /// </summary>
    public bool MayExtendInChunks { get; set; }

    /// <summary>The entries of the key's changes since the row was read, for its <see cref="FeedVersion"/>.</summary>
    public ushort EntryCount { get; set; }

    /// <summary>The byte that tells the key's coordinator how to run and record the commands on a large row.</summary>
    public byte Options => (byte)((byte)values | (MayExtendInChunks ? ExtendsInChunks : 0));

    /// <summary>The value that had expired when the row was read. Commands see a missing key instead.</summary>
    public CapturedChange? Expired { get; set; }

    /// <summary>
    /// The changes that have not been appended to the key's outboxes (its queues of feed entries) yet. The list must be
    /// empty at commit.
    /// </summary>
    public List<CapturedChange> Pending { get; } = [];

    /// <summary>Returns null if no feed covers the key. A feed that is still starting gets no entries.</summary>
    public static RowFeedCapture? Of(FeedTable table, byte keyspace, ReadOnlySpan<byte> key)
    {
        if (!table.Covers(keyspace, key))
            return null;
        FeedDefinition[] covering = [];
        FeedValues wanted = FeedValues.None;
        foreach (FeedDefinition feed in table.CapturingIn(keyspace))
        {
            if (!feed.HasStreams || !feed.Covers(keyspace, key))
                continue;
            covering = [.. covering, feed];
            wanted |= feed.Values;
        }
        return new RowFeedCapture(covering, wanted);
    }

    /// <summary>Creates the coordinator's capture from the <see cref="Options"/> of another node's.</summary>
    public static RowFeedCapture FromOptions(byte options) =>
        new([], (FeedValues)(options & ~ExtendsInChunks)) { MayExtendInChunks = (options & ExtendsInChunks) != 0 };

    public static bool HaveSameFeeds(RowFeedCapture? one, RowFeedCapture? other) => one is null || other is null
        ? one == other
        : one.Feeds.Select(static feed => feed.Id).SequenceEqual(other.Feeds.Select(static feed => feed.Id));

    /// <summary>
    /// Describes a stored row that has expired entirely. If the value is paged (read from disk on demand) and short
    /// enough to be included in the entry, this may block on a disk read.
    /// </summary>
    public static CapturedChange DescribeExpiredRow(ShardForFeeds shard, in RowView row)
    {
        if (row.Large is not LargeRow { Paged: { } paged })
            return DescribeExpiry(shard, row, shard.Now.EarliestMs);
        using PageFaults.Scope scope = PageFaults.Blocking.Enter(paged.Cache, reply: null);
        return DescribeExpiry(shard, row, shard.Now.EarliestMs);
    }

    /// <summary>
    /// Records the changes of a command that has run. If that needs a page of the value that is not in memory, it
    /// records nothing and returns the page fault.
    /// </summary>
    public PageFaultException? Record(
        ShardForFeeds shard, in WriteContext context, in WriteResult write, bool isFirstChange)
    {
        long wallMs = context.Now.EarliestMs;
        try
        {
            if (write.Edit is { Expired.Fields: > 0 })
            {
                var expiry = new ValueChange(context.Row, beforeMs: 0, write.Delta, wallMs) { IsExpiry = true };
                Pending.Add(Describe(shard, KeyEvents.FieldsExpired, expiry, FeedValues.Old));
            }
            else if (write.IsChanged && context.IsLive && context.Row.Large is LargeRow)
            {
                bool isReplaced = !write.Delta.IsLive(wallMs) || write.Delta.Kind != context.Row.Kind
                    || KeyEvents.ReplacesValue(context.Request.Spec);
                if (isReplaced && Expirations.HasExpiredData(context.Row, wallMs))
                    Pending.Add(DescribeExpiry(shard, context.Row, wallMs));
            }
            else if (write.IsChanged && isFirstChange
                && (Expired is not null || Expirations.HasExpiredData(context.Row, wallMs)))
            {
                Pending.Add(Expired ?? DescribeExpiry(shard, context.Row, wallMs));
            }
            // A new feed's snapshot command changes nothing, but records the existing value for that one feed.
            if (CaptureCommands.SnapshotFeedOf(context.Request) is not 0 and ulong feed && context.IsLive)
            {
                var fullValue = new ValueChange(RowView.Absent, wallMs, context.Row, wallMs);
                Pending.Add(Describe(shard, keyEvent: 0, fullValue, FeedValues.New) with { SnapshotFeedId = feed });
            }
            if (write.Statistics.IsChange && !CaptureCommands.IsCaptureCommand(context.Request.Spec)
                && !context.Request.Spec.Has(CommandTraits.InvisibleToClients))
                RecordChange(shard, context, write.Delta);
            return null;
        }
        catch (PageFaultException fault)
        {
            Pending.Clear();
            return fault;
        }
    }

    /// <summary>
    /// Records a change without its old and new values. It is used when the new value is too large for a feed entry,
    /// and the old value is a large row that is stored on another node.
    /// </summary>
    public void RecordWithoutValues(in WriteContext context, in RowView after) => Pending.Add(new CapturedChange(
        KeyEvents.ForFeed(context, after), after.Kind, after.ExpiryMs, SnapshotFeedId: 0, ChangeValues.Truncated));

    /// <summary>
    /// Removes and encodes the pending changes, for the transaction on another node. Once more values have been taken
    /// than an outbox can hold, further changes are recorded without them.
    /// </summary>
    public byte[] TakePending(int recordBytesMax)
    {
        _takenValueBytes += Pending.Sum(static change => change.Values.Bytes);
        OmitsValues = _takenValueBytes > OutboxLimits.BytesMax(recordBytesMax);
        byte[] encoded = CapturedChange.Encode(Pending);
        Pending.Clear();
        return encoded;
    }

    private static CapturedChange DescribeExpiry(ShardForFeeds shard, in RowView row, long wallMs)
    {
        var change = new ValueChange(row, beforeMs: 0, row.IsFullyExpired(wallMs) ? RowView.Absent : row, wallMs);
        byte keyEvent = row.IsExpired(wallMs) ? KeyEvents.Expired : KeyEvents.FieldsExpired;
        return Describe(shard, keyEvent, change, FeedValues.Old);
    }

    private static CapturedChange Describe(ShardForFeeds shard, byte keyEvent, in ValueChange change, FeedValues wanted)
    {
        ChangeValues described = ChangeValues.Truncated;
        try
        {
            if (wanted != FeedValues.None)
                described = shard.Commands.ChangeFormat!.Describe(
                    change, wanted, OutboxLimits.ValueBytes(shard.RecordBytesMax));
        }
        catch (PageFaultException fault) when (!fault.IsTemporary)
        {
            // The value is damaged or needs too much memory, which must not keep the key from being deleted.
        }
        return new CapturedChange(keyEvent, change.After.Kind, change.After.ExpiryMs, SnapshotFeedId: 0, described);
    }

    private void RecordChange(ShardForFeeds shard, in WriteContext context, in RowView delta)
    {
        long wallMs = context.Now.EarliestMs;
        bool isLive = delta.IsLive(wallMs);
        if (!isLive && !context.IsLive)
            return;
        var change = new ValueChange(
            context.IsLive ? context.Row : RowView.Absent, wallMs, isLive ? delta : RowView.Absent, wallMs)
        {
            IsReplacement = KeyEvents.ReplacesValue(context.Request.Spec),
            Command = (context.Request, context.Now.WallMs),
        };
        FeedValues wanted = OmitsValues ? FeedValues.None : values;
        Pending.Add(Describe(shard, KeyEvents.ForFeed(context, delta), change, wanted));
    }
}
