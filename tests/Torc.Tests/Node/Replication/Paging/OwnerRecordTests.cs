using System.Text;
using Torc.Base;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Shards;
using Torc.Storage;
using Torc.Tests.Commands.Restore;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Shards;
using static Torc.Tests.Node.Replication.Paging.MovedValueTests;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>Tests restarts that depend on the records that say which key owns a renamed value's chunks.</summary>
public sealed class OwnerRecordTests
{
    private const string Live = "{t}live", Staging = "{t}staging";

    [Fact]
    public void The_only_replica_does_not_start_while_a_record_is_unreadable()
    {
        DiskShard onDisk = WithOneRecord();

        Should.Throw<UnreadableLogException>(() =>
            onDisk.Open(nodes: 1, beforeShardOpens: () => onDisk.Disk.FailNextReads(int.MaxValue)));
    }

    [Fact]
    public void A_record_that_was_unreadable_at_startup_is_removed_when_its_storage_name_is_used()
    {
        DiskShard onDisk = WithOneRecord();
        (Shard shard, Outbox outbox) =
            onDisk.Open(nodes: 2, beforeShardOpens: () => onDisk.Disk.FailNextReads(int.MaxValue));
        onDisk.Disk.HealReads();
        shard.Chunks.OwnerOf(new RecordKey(0, 0, "a"u8));

        for (int second = 0; second < 20; second++)
        {
            ColdRead[] reads = [.. outbox.ColdReads];
            outbox.Clear();
            shard.BeginTurn(new Instant((second + 1) * 1_000_000L, DiskShard.Now.WallMs + (second * 1_000)), outbox);
            foreach (ColdRead read in reads)
            {
                read.Run(onDisk.Disk);
                shard.OnColdRead(read);
            }
            shard.Tick();
            shard.EndTurn();
        }

        shard.Store.Counts(KeyspaceSettings.ChunkOwnersId, 0).Records.ShouldBe(0);
        shard.Paging.Scrub.IsLogDamaged.ShouldBeTrue();
        shard.Store.Dispose();
    }

    [Fact]
    public void A_replica_fetches_a_value_whose_record_is_corrupt()
    {
        LoopCluster cluster = WithRenamedValue();
        string saved = Saved(cluster, 1);
        foreach (SavedClusterTests.LogRecordInfo record in OwnerRecordsOf(cluster, 1))
            cluster[1].Disks[0].FlipBits(record.File, record.Offset + 40, 1, 1, new SeededRandom(1));

        cluster.Crash(1, new SeededRandom(1));
        cluster.Elapse(60_000);

        Saved(cluster, 1).ShouldBe(saved);
    }

    /// <summary>Creates a log that says that the storage name "a" belongs to the key "b".</summary>
    private static DiskShard WithOneRecord()
    {
        var onDisk = new DiskShard();
        ShardStore store = onDisk.OpenStore();
        byte[] name = [0, (byte)'a'];
        new OwnerRecord(name, IsDetached: false, [0, (byte)'b'], name).TryWrite(store, 0, null, out _).ShouldBeTrue();
        onDisk.Stop(store);
        return onDisk;
    }

    private static LoopCluster WithRenamedValue()
    {
        LoopCluster cluster = Open(3, "chunked");
        Fill(cluster, Staging, "hash", elements: 130);
        cluster.Elapse(2_000);
        cluster.Ask(0, "RENAME", Staging, Live).ShouldBe("+OK");
        for (ulong filler = 1; filler <= 3; filler++) // recovery would take damage at the log's end for a torn write
        {
            cluster.Ask(0, "SET", $"filler{filler}", ChunkedCluster.Text(1_500, filler)).ShouldBe("+OK");
            cluster.Elapse(1_000);
        }
        cluster.Elapse(20_000);
        return cluster;
    }

    private static List<SavedClusterTests.LogRecordInfo> OwnerRecordsOf(LoopCluster cluster, int node) =>
        SavedClusterTests.RecordsOf(cluster.BackUpLog(node))
            .FindAll(static record => record.Keyspace == KeyspaceSettings.ChunkOwnersId);

    /// <summary>Returns the hashes of the values, as far as the node's own log has their chunks.</summary>
    private static string Saved(LoopCluster cluster, int node)
    {
        using SavedCluster saved = cluster.Open(cluster.BackUpLog(node));
        return string.Join(' ', saved.Values(0, cluster[0].PartitionOf(Live))
            .Where(static value => value.Key[0] == '{')
            .Select(static value => $"{Encoding.Latin1.GetString(value.Key)}={StableHash.Hash64(value.Bytes)}"));
    }
}
