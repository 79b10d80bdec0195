// Tracks a shard's nonempty outboxes, and reports them to their relays. An outbox is the row that holds a key's
// undelivered change feed entries, and a relay moves those entries into one of the feed's streams.
//
// One replica reports an outbox as soon as it changes. Every replica repeats the report for as long as it has entries,
// so the relay finds the outbox if any replica does, whichever nodes have failed or missed the write. Nothing here is
// stored: OutboxScan finds the outboxes that the store has and the tracker lacks.

using Torc.Core.Feeds;
using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Storage;

namespace Torc.Node.Replication.Feeds.Relay;

internal sealed class OutboxTracker(ShardForFeeds shard)
{
    private const int RepeatMs = 400, RepeatsPerTickMax = 2_048, RepairsMax = 32;

    /// <summary>
    /// A relay that has emptied no outbox within this time is presumed failed, so delaying writes would not help.
    /// </summary>
    private const int ProgressMs = 500;

    /// <summary>Writes are refused at this multiple of the backlog at which they are delayed.</summary>
    private const int RefusalFactor = 16;

    private readonly Dictionary<ulong, LinkedListNode<Tracked>> _byHash = [];
    private readonly LinkedList<Tracked> _byDueTime = [];
    private readonly Dictionary<FeedStreamId, Backlog> _backlogs = [];
    private readonly List<Tracked> _changed = [];
    private readonly int[] _countsByPartition = new int[shard.ClusterPartitionCount];
    private FeedStreamId[] _overflowing = [];
    private int _repairs;

    public int Count => _byHash.Count;

    public bool HasChanges => _changed.Count > 0;

    private int BacklogMax => Math.Max(shard.Options.FeedBacklogKeysMax / shard.ShardCount, 1);

    public int CountIn(ushort partition) => _countsByPartition[partition];

    /// <summary>
    /// Whether a write that would add this outbox to the backlog should first let the relay catch up.
    /// </summary>
    public bool MustDelay(in RecordKey outbox) =>
        Count >= BacklogMax && !_byHash.ContainsKey(outbox.Hash)
        && FeedStreamId.OfOutbox(shard.View.Map, outbox.Key) is { } stream
        && _backlogs.TryGetValue(stream, out Backlog? backlog) && backlog.Count >= BacklogMax
        && backlog.EmptiedMicros > shard.Deadline(-shard.View.AddWanRoundTrips(ProgressMs, 4));

    /// <summary>Whether the backlog of a key's stream is so large that writes must be refused. Thread-safe.</summary>
    public bool IsOverflowing(FeedDefinition feed, ReadOnlySpan<byte> key) =>
        Volatile.Read(ref _overflowing) is [_, ..] streams
        && streams.Contains(new FeedStreamId(feed.Id, FeedKeys.StreamOf(feed, key)));

    /// <summary>
    /// Records an outbox row that was stored or scanned. It does not call the store, so it is safe to call in the
    /// middle of a write or scan.
    /// </summary>
    public void OnRow(in RecordKey key, in RowView row)
    {
        LinkedListNode<Tracked>? node = _byHash.GetValueOrDefault(key.Hash);
        if (node is not null && !key.Key.SequenceEqual(node.Value.Report.Key))
            return; // a hash collision; OutboxScan finds this outbox once the other one has been emptied
        if (row.IsDeleted)
        {
            Remove(node);
            return;
        }
        if ((node?.Value ?? TryAdd(key)) is not { } outbox || outbox.Report.Version == row.MaxVersion)
            return;
        outbox.Report = outbox.Report with { Version = row.MaxVersion, Bytes = row.Length };
        _changed.Add(outbox);
    }

    /// <summary>
    /// Reports the outboxes that have changed since the last call, if this is the one replica that is chosen to report
    /// them immediately.
    /// </summary>
    public void ReportChanges()
    {
        if (!HasChanges)
            return;
        foreach (Tracked outbox in _changed)
            Report(outbox, isRepeat: false);
        _changed.Clear();
    }

    public void OnTick()
    {
        for (int left = RepeatsPerTickMax; left > 0 && _byDueTime.First is { } node; left--)
        {
            if (node.Value.DueMicros > shard.Now.MonotonicMicros)
                break;
            if (IsGone(node.Value))
                Remove(node);
            else
                Repeat(node);
        }
        foreach ((FeedStreamId stream, Backlog backlog) in _backlogs)
        {
            if (backlog.Count == 0)
                _backlogs.Remove(stream);
        }
        if (_overflowing.Length > 0 || Count >= BacklogMax)
            Volatile.Write(ref _overflowing, [.. _backlogs.Keys.Where(IsOverLimit)]);
    }

    private bool IsOverLimit(FeedStreamId stream) => _backlogs[stream].Count >= RefusalFactor * BacklogMax;

    /// <summary>The time of the next repeated report, which allows for four round trips between data centers.</summary>
    private long NextRepeat() => shard.Deadline(shard.View.AddWanRoundTrips(RepeatMs, 4));

    private Tracked? TryAdd(in RecordKey key)
    {
        if (FeedStreamId.OfOutbox(shard.View.Map, key.Key) is not { } stream)
            return null;
        if (!_backlogs.TryGetValue(stream, out Backlog? backlog))
        {
            byte[] streamKey = FeedKeys.StreamKey(shard.View.Map!.Feeds.Find(stream.Feed)!, stream.Index);
            _backlogs.Add(stream, backlog = new Backlog(stream.Feed, RelayPlacement.PartitionOf(shard, streamKey)));
        }
        if (backlog.Count >= RefusalFactor * BacklogMax)
            return null;
        var outbox = new Tracked(key.Hash, key.Partition, backlog)
        {
            Report = new OutboxReport(Version.None, 0, key.Key.ToArray()),
            DueMicros = NextRepeat(),
        };
        _byHash.Add(key.Hash, _byDueTime.AddLast(outbox));
        _countsByPartition[key.Partition]++;
        backlog.Count++;
        return outbox;
    }

    private void Remove(LinkedListNode<Tracked>? node)
    {
        if (node is not { Value: var outbox })
            return;
        _byHash.Remove(outbox.Hash);
        _byDueTime.Remove(node);
        _countsByPartition[outbox.Partition]--;
        outbox.Backlog.EmptiedMicros = shard.Now.MonotonicMicros;
        if (outbox.Backlog.Count-- == BacklogMax)
            shard.Transactions.Rescan(); // resume the writes that the backlog has delayed
    }

    /// <summary>
    /// Whether an outbox no longer needs tracking. Rows can vanish without a write, for example when their partition
    /// moves away.
    /// </summary>
    private bool IsGone(Tracked outbox)
    {
        var key = new RecordKey(FeedKeys.OutboxKeyspace, outbox.Partition, outbox.Hash, outbox.Report.Key);
        return shard.View.Map!.Feeds.Find(outbox.Backlog.Feed) is not { IsCapturing: true }
            || !shard.IsMemberOf(outbox.Partition) || (shard.Rows.TryPeek(key, out RowView row) && row.IsDeleted);
    }

    private void Repeat(LinkedListNode<Tracked> node)
    {
        Tracked outbox = node.Value;
        _byDueTime.Remove(node);
        _byDueTime.AddLast(node);
        outbox.DueMicros = NextRepeat();
        Report(outbox, isRepeat: true);
        // This replica may have missed the write that emptied the outbox. A quorum read repairs that.
        bool isUnchanged = outbox.LastRepeatedVersion == outbox.Report.Version;
        outbox.LastRepeatedVersion = outbox.Report.Version;
        if (!isUnchanged || _repairs >= RepairsMax || !shard.IsInSync(outbox.Partition))
            return;
        _repairs++;
        shard.Background.Run(FeedKeys.OutboxKeyspace, InternalCommands.ReadMetadata, [outbox.Report.Key], _ => _repairs--);
    }

    private void Report(Tracked outbox, bool isRepeat)
    {
        ushort streamPartition = outbox.Backlog.StreamPartition;
        int relay = shard.View.NotMemberError is null ? RelayPlacement.CoordinatorOf(shard, streamPartition) : Router.None;
        if (relay == Router.None
            || !(isRepeat || RelayPlacement.ReporterOf(shard, outbox.Partition, (ushort)relay) == shard.View.Self))
            return;
        if (shard.Commits.Links.IsLocal((ushort)relay, streamPartition))
            shard.FeedRelays.OnReport(outbox.Report);
        else
            // Here, shard.Outbox is the buffer of outgoing peer messages, not a feed's outbox.
            outbox.Report.Send(shard.Outbox.Immediate((ushort)relay), streamPartition);
    }

    /// <summary>This shard's outboxes that wait for one stream.</summary>
    private sealed record Backlog(ulong Feed, ushort StreamPartition)
    {
        public int Count { get; set; }

        public long? EmptiedMicros { get; set; } // when the relay last emptied one of these outboxes
    }

    private sealed record Tracked(ulong Hash, ushort Partition, Backlog Backlog)
    {
        public OutboxReport Report { get; set; }

        public long DueMicros { get; set; }

        /// <summary>The version in the last repeated report.</summary>
        public Version LastRepeatedVersion { get; set; }
    }
}
