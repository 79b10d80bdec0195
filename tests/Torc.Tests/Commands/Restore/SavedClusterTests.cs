using System.Text;
using Torc.Base;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Node.Replication.Transactions.LegacyCommits;
using Torc.Storage.Inspection;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Commands.Restore;

/// <summary>
/// Tests reconstructing a cluster's data from backups of its logs. A "root" is a checksum of all keys and values.
/// </summary>
public sealed class SavedClusterTests
{
    [Fact]
    public void A_log_truncated_at_an_earlier_offset_has_the_data_of_that_time()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.FillHash("edited", 1);
        cluster.FillHash("parted", 8);
        cluster.Ask(0, "SET", "long", ChunkedCluster.Text(300_000));
        var random = new SeededRandom(7);
        List<(long Offset, string Root)> points = [];
        for (int step = 0; step < 24; step++)
        {
            long number = random.Below(1_000);
            cluster.Do(
                $"HSET edited field{number} {step}", $"HDEL parted field{number}",
                $"SETRANGE long {number * 300} {step}", $"APPEND small {ChunkedCluster.Text(100)}",
                step % 5 == 4 ? "DEL n" : "INCR n");
            cluster.Elapse(step % 8 == 7 ? 1_500 : 20);
            points.Add((cluster.StoreOf(0).AppendedOffset, cluster.RootOf(0)));
        }
        LogBackup log = cluster.BackUpLog(0);

        points.DistinctBy(static point => point.Root).Count().ShouldBe(points.Count);
        foreach ((long offset, string root) in points)
        {
            using SavedCluster saved = cluster.Open(log.UpTo(offset));
            saved.Root().ShouldBe(root);
            saved.Logs[0].Damages.ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_stale_replica_does_not_resurrect_deleted_flushed_or_overwritten_values()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do("SET deleted 1", "SET replaced 1", "SET kept 1", "SELECT 1", "SET flushed 1");
        LogBackup behind = cluster.BackUpLog(2);
        cluster.Do("FLUSHDB", "SET after 2", "SELECT 0", "DEL deleted", "SET replaced 2");

        using SavedCluster saved = cluster.Open(behind, cluster.BackUpLog(1));

        saved.Strings().ShouldBe("kept=1 replaced=2");
        saved.Strings(keyspace: 1).ShouldBe("after=2");
    }

    [Fact]
    public void A_stale_replica_does_not_resurrect_a_key_whose_tombstone_was_collected()
    {
        LoopCluster cluster = SavedClusters.Cluster(3, new NodeOptions { TombstoneAgeMs = 1_000 });
        cluster.Do("SET deleted 1", "SET kept 1");
        LogBackup behind = cluster.BackUpLog(2);
        cluster.Do("DEL deleted");
        for (int waited = 0; cluster.StoreOf(0).Counts(0, 0).Records > 1 && waited < 120; waited++)
            cluster.Elapse(1_000);
        cluster.StoreOf(0).Counts(0, 0).Records.ShouldBe(1);

        cluster.Strings(behind).ShouldBe("deleted=1 kept=1");
        cluster.Strings(cluster.BackUpLog(0), behind).ShouldBe("kept=1");
    }

    [Fact]
    public void A_write_that_survives_only_as_a_hint_is_restored()
    {
        LoopCluster cluster = SavedClusters.Cluster(4);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        int fallback = Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node));
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster.Elapse(3_000);
        cluster.Ask(replicas[0], "SET", "k", "hinted").ShouldBe("+OK");

        cluster.Strings(cluster.BackUpLog(replicas[1]), cluster.BackUpLog(replicas[2])).ShouldBe("");
        cluster.Strings(cluster.BackUpLog(replicas[1]), cluster.BackUpLog(replicas[2]), cluster.BackUpLog(fallback)).ShouldBe("k=hinted");
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 2)]
    [InlineData(1, 8)] // large enough to be chunked
    [InlineData(3, 8)]
    public void A_log_truncated_at_any_record_has_all_of_a_transaction_or_none(int nodes, int thousandsOfFields)
    {
        LoopCluster cluster = SavedClusters.Cluster(nodes);
        cluster.Do("MSET a 0 b 0");
        cluster.FillHash("large", thousandsOfFields);
        LogBackup[] before = [.. Enumerable.Range(0, nodes).Select(node => cluster.BackUpLog(node))];
        string root = cluster.RootOf(0);
        cluster[0].CallPipelined("MULTI", "INCR a", "HSET large field7 other", "INCR b", "EXEC").ShouldEndWith("*3 :1 :0 :1");
        cluster.Elapse(100);
        LogBackup log = cluster.BackUpLog(nodes - 1);

        List<string> roots = [];
        foreach (long end in EndsOfRecords(log).Where(end => end >= before[^1].Shard.EndOffset))
        {
            using SavedCluster saved = cluster.Open([.. before[..^1], log.UpTo(end)]);
            roots.Add(saved.Root());
        }

        roots.Count.ShouldBeGreaterThan(4);
        roots.Distinct().ShouldBe([root, cluster.RootOf(0)]);
    }

    [Fact]
    public void A_write_batch_that_was_never_committed_is_discarded()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do("MSET a 0 b 0");
        Shard shard = cluster[2].Node.Shards[0];
        cluster.Kill(2);
        BatchEntry[] entries = [.. "ab".Select(key => Entry(key, shard.Clock.Stamp(cluster.Now, Version.None)))];
        shard.LegacyBatches.Accept(
            new LegacyBatch(new RequestId(9, (ulong)cluster.WallMs << 16), 0, entries), 2,
            isLocal: false, finished: null).Outcome.ShouldBe(ApplyOutcome.Applied);
        LogBackup withBatch = cluster.BackUpLog(2);
        cluster.Elapse(3_000);
        cluster.Do("SET a 0", "INCR a");

        cluster.Strings(withBatch).ShouldBe("a=9 b=9");
        cluster.Strings(withBatch, cluster.BackUpLog(0)).ShouldBe("a=1 b=0");
    }

    [Fact]
    public void Corruption_is_reported_and_other_replicas_supply_the_data()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do([.. Enumerable.Range(0, 20).Select(static key => $"SET key{key} {key}")]);
        cluster.Ask(0, "SET", "long", ChunkedCluster.Text(200_000));
        (LogBackup first, LogBackup second) = (cluster.BackUpLog(0), cluster.BackUpLog(1));
        Corrupt(first, record => record == "key3" || record.EndsWith("\0long", StringComparison.Ordinal));
        Corrupt(second, static record => record == "key4");

        using SavedCluster alone = cluster.Open(first), both = cluster.Open(first, second);

        alone.Values(0, 0).Count().ShouldBe(19);
        alone.LostKeys.ShouldHaveSingleItem().Key.ShouldBe("long"u8.ToArray());
        both.Root().ShouldBe(cluster.RootOf(2));
        both.LostValues.ShouldBe(0);
        both.Logs.ShouldAllBe(static log => log.Damages.Count > 0);
    }

    [Fact]
    public void A_log_shorter_than_its_recorded_length_is_reported_as_damaged()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.Do("SET a 1");
        LogBackup log = cluster.BackUpLog(0);

        using SavedCluster saved = cluster.Open(log.UpTo(log.Shard.EndOffset + 64));

        saved.Logs[0].Damages.ShouldNotBeEmpty();
        saved.Strings().ShouldBe("a=1");
    }

    [Fact]
    public void A_backup_uses_the_database_numbers_that_clients_saw_after_SWAPDB()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.Do("SET a 1");
        cluster[0].Call("SWAPDB", "0", "5");
        cluster[0].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(1, ((TestHost)cluster.NodeHost).RequestedChanges[0]), cluster.Now, outbox));
        cluster.Elapse(500);

        using SavedCluster saved = cluster.Open(cluster.BackUpLog(0));

        (saved.Strings(), saved.Strings(keyspace: 5)).ShouldBe(("", "a=1"));
    }

    private static BatchEntry Entry(char key, Version stamp)
    {
        using var row = new ByteWriter();
        RowWriter.String(row, stamp, "9"u8, 0);
        return new BatchEntry(0, [(byte)key], stamp, row.Written.ToArray());
    }

    internal static IEnumerable<long> EndsOfRecords(LogBackup log) =>
        RecordsOf(log).Select(record => (Convert.ToInt64(record.File[8..24], 16) * log.Shard.SegmentBytes) + record.Offset + record.Bytes);

    /// <summary>
    /// Flips one bit in the first matching record of each keyspace (storage namespace), except the keyspace that holds
    /// the node's unreplicated state.
    /// </summary>
    private static void Corrupt(LogBackup log, Func<string, bool> isChosen)
    {
        foreach (LogRecordInfo record in RecordsOf(log)
            .Where(record => record.Keyspace != KeyspaceSettings.LocalId && isChosen(record.Key))
            .DistinctBy(static record => record.Keyspace))
            log.Files.FlipBits(record.File, record.Offset + 32, 1, 1, new SeededRandom(1));
    }

    internal static List<LogRecordInfo> RecordsOf(LogBackup log)
    {
        List<LogRecordInfo> records = [];
        foreach (string file in log.Files.List().Select(static file => file.Name).Where(static name => name.StartsWith("segment", StringComparison.Ordinal)))
            SegmentInspector.Inspect(log.Files, file, new RecordCollector(file, records));
        return records;
    }

    internal sealed record LogRecordInfo(string File, long Offset, int Bytes, byte Keyspace, string Key);

    private sealed class RecordCollector(string file, List<LogRecordInfo> records) : IInspectionVisitor
    {
        public void Visit(in InspectedRecord record) => records.Add(
            new LogRecordInfo(file, record.Offset, record.Bytes, record.Keyspace, Encoding.Latin1.GetString(record.Key)));
    }
}
