using System.Text;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;
using Torc.Storage;

namespace Torc.Simulator.Bounds;

/// <summary>
/// Compares what one shard holds with its live data. Each method describes the excess, or returns null if there is
/// none. Limits come from scanning the store, so a queue that has lost track of a record cannot hide it.
/// </summary>
internal sealed class ShardBounds(SimulatedMachine machine, Shard shard, RunSettings settings)
{
    /// <summary>The active segment, the next one, three spares, and four that rows with edits may pin.</summary>
    private const int ExtraSegmentsMax = 9;

    /// <summary>The size of a segment's hint file, as a share of the segment.</summary>
    private const double HintFileShareMax = 1;

    private const long FutureMs = 60_000;

    private static readonly byte[] Keyspaces =
        [.. Enumerable.Range(0, KeyspaceSettings.DataKeyspacesMax).Select(id => (byte)id), KeyspaceSettings.SystemId];

    private readonly CrashableDisk _disk = machine.Disks[shard.Index];

    private delegate bool RowTest(in RecordKey key, in RowView row);

    public string Name => $"shard {shard.Index} of machine {machine.Id}";

    private ClusterMap Map => shard.View.Map!;

    private IEnumerable<ushort> Partitions =>
        Enumerable.Range(0, shard.ClusterPartitionCount).Select(static partition => (ushort)partition);

    public string? Hints() => Excess("hints", RecordsOf(KeyspaceSettings.HintsId));

    public string? Outboxes() => Excess("outboxes", RecordsOf(KeyspaceSettings.OutboxId));

    public string? FlushedRows() => ExcessRows("flushed rows", static _ => true, (in RecordKey key, in RowView row) =>
        key.Keyspace != KeyspaceSettings.SystemId
        && row.MaxVersion <= shard.FlushWatermarkOf(key.Keyspace, key.Partition));

    public string? ExpiredRows() => ExcessRows("expired rows", HasDeadlines, (in RecordKey _, in RowView row) =>
        !row.IsDeleted && Expirations.EarliestMs(row) < machine.Clock.Now.WallMs);

    /// <summary>A missing entry is as bad as an extra one, because its row would stay forever.</summary>
    public string? Deadlines()
    {
        long queued = shard.Store.Deadlines.Count;
        int rows = FindRows(HasDeadlines, static (in RecordKey _, in RowView row) =>
            Expirations.EarliestMs(row) != long.MaxValue).Count;
        return queued == rows ? null : $"{queued} queued deadlines for {rows} rows with a TTL";
    }

    /// <summary>
    /// No watermark can pass a version that a wrong clock has put far into the future. A corrupt tombstone has no known
    /// key, and stays until the next start.
    /// </summary>
    public string? Tombstones()
    {
        PartitionCounts counts = shard.Store.SumCounts(KeyspaceSettings.DataKeyspacesMax);
        long futureMs = machine.Clock.Now.WallMs + FutureMs;
        bool hasWrongClocks = !settings.WrongClocksMs.IsEmpty || settings.Faults.ClockJumpMsMax > FutureMs;
        int inFuture = FindRows(_ => hasWrongClocks, (in RecordKey key, in RowView row) =>
            key.Keyspace != KeyspaceSettings.SystemId && row.IsDeleted && row.MaxVersion.WallMs > futureMs).Count;
        long readable = shard.Store.HasDamage
            ? FindRows(static _ => true, static (in RecordKey key, in RowView row) =>
                key.Keyspace != KeyspaceSettings.SystemId && LocalRows.IsTombstone(row)).Count
            : counts.Records - counts.Live;
        return Excess("tombstones", readable, inFuture)
            ?? (inFuture > 0 ? null : Excess("listed tombstones", shard.Tombstones.Listed));
    }

    /// <summary>The records of each coordinator's last series stay, and a coordinator is a shard of a member.</summary>
    public string? CommitRecordSeries()
    {
        HashSet<RecordSeries> stored = [];
        foreach (ushort partition in Partitions)
        {
            StoreScan.Run(shard.Store, _disk, KeyspaceSettings.SystemId, partition, (in RecordView record) =>
            {
                if (CommitRecords.TryParseName(record.Key, out RecordSeries series))
                    stored.Add(series);
            });
        }
        int shardsMax = settings.Reshards || settings.HasMixedShards
            ? Math.Max(settings.Shards, RunSettings.MixedShardsMax)
            : settings.Shards;
        return Map.Level < ClusterLevel.CommitRecordSweeps
            ? null
            : Excess("series of commit records", stored.Count, Map.Nodes.Count * shardsMax);
    }

    /// <summary>A chunk that was unreadable at the start has no known key, and stays until the next start.</summary>
    public string? Chunks()
    {
        long stored = 0, used = 0;
        foreach (ushort partition in Partitions)
            StoreScan.Run(shard.Store, _disk, KeyspaceSettings.ChunksId, partition, (in RecordView _) => stored++);
        FindRows(_ => stored > 0, (in RecordKey _, in RowView row) =>
        {
            used += row.Large?.Manifest?.AllChunks.Distinct().Count() ?? 0;
            return false;
        });
        return Excess("chunks", stored, used);
    }

    public string? TreeNodes() => RecordsOf(KeyspaceSettings.TreeNodesId) == 0
        ? null
        : Excess("tree nodes that no row reaches", new StoredTrees(shard, _disk).WalkRows().Unreached().Count);

    /// <summary>An idle feed keeps trimming its streams, which takes a promise for each.</summary>
    public string? Promises() =>
        Excess("Paxos promises", shard.Promises.Count, Map.Feeds.All.Sum(static feed => feed.Streams));

    public string? ReplacedRequests() => shard.ReplacedRequests.IsEmpty ? null : "replaced request IDs";

    public string? ReplacedWrites() => shard.ReplacedWrites.IsEmpty ? null : "replaced plain writes";

    public string? Operations() => Excess("operations", shard.Operations.Count)
        ?? Excess("forwarded requests", shard.ForwardedInProgress)
        ?? Excess("parked messages", shard.ReplicaRequests.ParkedCount)
        ?? (shard.IsWaitingForLogSpace ? "writes that wait for the log" : null);

    /// <summary>
    /// The only replica keeps its damaged segments for the operator. A segment also ends early if the next record does
    /// not fit, which matters with the simulator's tiny segments.
    /// </summary>
    public string? Files()
    {
        int segmentBytes = settings.Storage.SegmentBytes;
        int damaged = Map.ReplicasPerPartition == 1 ? shard.Store.Statistics.SegmentsDamaged : 0;
        long tailBytes = shard.Store.ListSegments().Select(segment => (long)segmentBytes - segment.UsedBytes)
            .Where(unused => unused < settings.Storage.RecordBytesMax).Sum();
        double logBytesMax = (shard.Store.Statistics.LiveBytes / settings.Storage.CompactionLiveRatioMax)
            + ((ExtraSegmentsMax + damaged) * segmentBytes) + tailBytes;
        long fileBytes = _disk.List().Sum(static file => file.Length);
        return Excess("bytes of segments", shard.Store.Statistics.DiskBytes, (long)logBytesMax)
            ?? Excess("bytes of files", fileBytes, (long)(logBytesMax * (1 + HintFileShareMax)));
    }

    private static bool HasDeadlines(PartitionCounts counts) => counts.WithExpiry + counts.WithFieldExpiry > 0;

    private static string? Excess(string what, long count, long limit = 0) =>
        count > limit ? $"{count} {what}, where the live data allows {limit}" : null;

    private long RecordsOf(byte keyspace) =>
        Partitions.Sum(partition => shard.Store.Counts(keyspace, partition).Records);

    private string? ExcessRows(string what, Predicate<PartitionCounts> mayHave, RowTest test) =>
        FindRows(mayHave, test) is [string first, ..] found ? $"{found.Count} {what}, such as {first}" : null;

    private List<string> FindRows(Predicate<PartitionCounts> mayHave, RowTest test)
    {
        List<string> found = [];
        foreach (ushort partition in Partitions)
        {
            foreach (byte keyspace in Keyspaces.Where(keyspace => mayHave(shard.Store.Counts(keyspace, partition))))
            {
                StoreScan.Run(shard.Store, _disk, keyspace, partition, (in RecordView record) =>
                {
                    var key = new RecordKey(keyspace, partition, record.Key);
                    if (LocalRows.TryDecode(record, out RowView row) && test(key, row))
                        found.Add($"{keyspace}:{Encoding.UTF8.GetString(record.Key)}");
                });
            }
        }
        return found;
    }
}
