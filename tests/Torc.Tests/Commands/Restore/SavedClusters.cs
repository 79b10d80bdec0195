using System.Text;
using Torc.Base;
using Torc.Commands.Restore;
using Torc.Commands.Restore.Reading;
using Torc.Node;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands.Restore;

/// <summary>A copy of one shard's log, as a backup would contain it.</summary>
internal sealed record LogBackup(SavedShard Shard, CrashableDisk Files)
{
    public LogBackup UpTo(long offset) => this with { Shard = Shard with { EndOffset = offset } };
}

/// <summary>Helpers that back up a <see cref="LoopCluster"/> and restore values into one.</summary>
internal static class SavedClusters
{
    /// <summary>
    /// Creates a cluster with one partition. Compaction is disabled, so a log can be read up to any earlier offset.
    /// </summary>
    public static LoopCluster Cluster(
        int nodes, NodeOptions? options = null, int segmentBytes = 2 * ChunkedCluster.RecordBytes) => new(
        nodes, partitions: 1, shards: 1, options: (options ?? new NodeOptions()) with { ChunkBytes = 4 << 10 },
        storage: new StorageOptions
        {
            SegmentBytes = segmentBytes,
            ResidentBytesMax = 1 << 24,
            LargeRows = new LargeCollections(),
            CompactionLiveRatioMax = 0
        });

    public static LogBackup BackUpLog(this LoopCluster cluster, int node, int shard = 0)
    {
        ShardStore store = cluster[node].Node.Shards[shard].Store;
        CrashableDisk disk = cluster[node].Disks[shard];
        while (store.DurableOffset < store.AppendedOffset && store.BeginFlush(cluster.Now) is { } group)
        {
            group.Run(disk);
            store.EndFlush(group);
        }
        return new LogBackup(
            new SavedShard((ushort)node, shard, cluster.ShardCount, cluster.Storage.SegmentBytes, store.AppendedOffset),
            disk.CrashClone(new SeededRandom(1), new CrashOptions()));
    }

    public static SavedCluster Open(this LoopCluster cluster, params LogBackup[] logs) => new(
        cluster[0].Node.View.Map!,
        [.. logs.Select(log => new SavedLog(log.Shard, log.Files, cluster.Partitions))]);

    /// <summary>Returns the strings in the backup as sorted "key=value" pairs.</summary>
    public static string Strings(this LoopCluster cluster, params LogBackup[] logs)
    {
        using SavedCluster saved = cluster.Open(logs);
        return saved.Strings();
    }

    public static string Strings(this SavedCluster saved, byte keyspace = 0) =>
        string.Join(' ', Enumerable.Range(0, saved.Map.PartitionCount)
            .SelectMany(partition => saved.Values(keyspace, partition))
            .Select(static value => $"{Encoding.Latin1.GetString(value.Key)}={Encoding.Latin1.GetString(value.Bytes)}")
            .Order(StringComparer.Ordinal));

    /// <summary>Returns the backup's key count and content checksum, in the format of <see cref="RootOf"/>.</summary>
    public static string Root(this SavedCluster saved)
    {
        ContentRoot root = saved.Values(0, 0).Aggregate(default(ContentRoot), static (sum, value) => sum + ContentRoot.Of(value));
        return $":{root.Keys} $32 {root.HashText}";
    }

    /// <summary>
    /// Returns the key count and content checksum that one replica reports for database 0. Keys that expire by
    /// <paramref name="horizonMs"/> are left out.
    /// </summary>
    public static string RootOf(this LoopCluster cluster, int node, long horizonMs = 1) =>
        string.Join(' ', cluster.Ask(0, "TORC.RESTORE", "ROOTS", "0", $"{horizonMs}", "0")
            .Split($"*2 :{node} *2 ")[1].Split(' ')[..3]);

    /// <summary>Restores one value. With <paramref name="isLong"/>, it is sent as several arguments.</summary>
    public static string Load(this LoopCluster cluster, SavedValue value, bool isLong = false)
    {
        string[] name = isLong ? ["TORC.RESTORE", "LONG"] : ["TORC.LOAD"];
        byte[] reply = cluster[0].CallForBytes(
            [.. name.Select(Encoding.ASCII.GetBytes), value.Key, value.Head.Encode(),
            .. isLong ? value.Bytes.Chunk(10_000) : [value.Bytes]]);
        for (int waited = 0; !cluster[0].IsIdle && waited < 20_000; waited += 20)
            cluster.Elapse(20);
        return Encoding.Latin1.GetString(reply).Trim() + cluster[0].TakeOutput();
    }

    public static void Do(this LoopCluster cluster, params string[] commands)
    {
        foreach (string command in commands)
            cluster.Ask(0, command.Split(' ')).ShouldNotStartWith("-", customMessage: command);
    }
}
