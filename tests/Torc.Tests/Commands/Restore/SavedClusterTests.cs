using System.Text;
using Torc.Base;
using Torc.Commands.Restore.Reading;
using Torc.Core.Cells;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Commits;
using Torc.Node.Replication.LegacyCommits;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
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
    public void A_log_up_to_an_earlier_end_has_what_its_node_held_then()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.FillHash("edited", 1);
        cluster.FillHash("parted", 8);
        cluster.Ask(0, "SET", "long", ChunkedCluster.Text(300_000));
        var random = new SeededRandom(7);
        List<(long Offset, string Root)> moments = [];
        for (int step = 0; step < 24; step++)
        {
            long number = random.Below(1_000);
            cluster.Do(
                $"HSET edited field{number} {step}", $"HDEL parted field{number}",
                $"SETRANGE long {number * 300} {step}", $"APPEND small {ChunkedCluster.Text(100)}",
                step % 5 == 4 ? "DEL n" : "INCR n");
            cluster.Elapse(step % 8 == 7 ? 1_500 : 20);
            moments.Add((cluster.StoreOf(0).AppendedOffset, cluster.RootOf(0)));
        }
        TakenLog log = cluster.Take(0);

        moments.DistinctBy(static moment => moment.Root).Count().ShouldBe(moments.Count);
        foreach ((long offset, string root) in moments)
        {
            using SavedCluster saved = cluster.Open(log.UpTo(offset));
            saved.Root().ShouldBe(root);
            saved.Logs[0].Damages.ShouldBeEmpty();
        }
    }

    [Fact]
    public void A_copy_that_is_behind_brings_back_nothing_that_was_deleted_flushed_or_replaced()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do("SET deleted 1", "SET replaced 1", "SET kept 1", "SELECT 1", "SET flushed 1");
        TakenLog behind = cluster.Take(2);
        cluster.Do("FLUSHDB", "SET after 2", "SELECT 0", "DEL deleted", "SET replaced 2");

        using SavedCluster saved = cluster.Open(behind, cluster.Take(1));

        saved.Strings().ShouldBe("kept=1 replaced=2");
        saved.Strings(keyspace: 1).ShouldBe("after=2");
    }

    [Fact]
    public void Nor_a_key_whose_tombstone_the_others_have_forgotten()
    {
        LoopCluster cluster = SavedClusters.Cluster(3, new NodeOptions { TombstoneAgeMs = 1_000 });
        cluster.Do("SET deleted 1", "SET kept 1");
        TakenLog behind = cluster.Take(2);
        cluster.Do("DEL deleted");
        for (int waited = 0; cluster.StoreOf(0).Counts(0, 0).Records > 1 && waited < 120; waited++)
            cluster.Elapse(1_000);
        cluster.StoreOf(0).Counts(0, 0).Records.ShouldBe(1);

        cluster.Strings(behind).ShouldBe("deleted=1 kept=1");
        cluster.Strings(cluster.Take(0), behind).ShouldBe("kept=1");
    }

    [Fact]
    public void A_write_that_only_a_hint_has_is_there()
    {
        LoopCluster cluster = SavedClusters.Cluster(4);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        int fallback = Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node));
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster.Elapse(3_000);
        cluster.Ask(replicas[0], "SET", "k", "hinted").ShouldBe("+OK");

        cluster.Strings(cluster.Take(replicas[1]), cluster.Take(replicas[2])).ShouldBe("");
        cluster.Strings(cluster.Take(replicas[1]), cluster.Take(replicas[2]), cluster.Take(fallback)).ShouldBe("k=hinted");
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 2)]
    [InlineData(1, 8)] // large enough to be chunked
    [InlineData(3, 8)]
    public void Wherever_a_log_ends_it_has_all_of_a_transaction_or_nothing(int nodes, int thousandsOfFields)
    {
        LoopCluster cluster = SavedClusters.Cluster(nodes);
        cluster.Do("MSET a 0 b 0");
        cluster.FillHash("large", thousandsOfFields);
        TakenLog[] before = [.. Enumerable.Range(0, nodes).Select(node => cluster.Take(node))];
        string root = cluster.RootOf(0);
        cluster[0].CallTogether("MULTI", "INCR a", "HSET large field7 other", "INCR b", "EXEC").ShouldEndWith("*3 :1 :0 :1");
        cluster.Elapse(100);
        TakenLog log = cluster.Take(nodes - 1);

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
    public void A_set_that_never_counted_is_dropped()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do("MSET a 0 b 0");
        Shard shard = cluster[2].Node.Shards[0];
        cluster.Kill(2);
        BatchEntry[] parts = [.. "ab".Select(key => Part(key, shard.Clock.Stamp(cluster.Now, Version.None)))];
        shard.Batches.Take(
            new WriteBatch(new RequestId(9, (ulong)cluster.WallMs << 16), 0, parts), 2,
            isHere: false, finished: null).Outcome.ShouldBe(ApplyOutcome.Applied);
        TakenLog withSet = cluster.Take(2);
        cluster.Elapse(3_000);
        cluster.Do("SET a 0", "INCR a");

        cluster.Strings(withSet).ShouldBe("a=9 b=9");
        cluster.Strings(withSet, cluster.Take(0)).ShouldBe("a=1 b=0");
    }

    [Fact]
    public void Damage_is_told_and_other_copies_make_up_for_it()
    {
        LoopCluster cluster = SavedClusters.Cluster(3);
        cluster.Do([.. Enumerable.Range(0, 20).Select(static key => $"SET key{key} {key}")]);
        cluster.Ask(0, "SET", "long", ChunkedCluster.Text(200_000));
        (TakenLog first, TakenLog second) = (cluster.Take(0), cluster.Take(1));
        Spoil(first, record => record == "key3" || record.EndsWith("\0long", StringComparison.Ordinal));
        Spoil(second, static record => record == "key4");

        using SavedCluster alone = cluster.Open(first), both = cluster.Open(first, second);

        alone.Values(0, 0).Count().ShouldBe(19);
        alone.LostKeys.ShouldHaveSingleItem().Key.ShouldBe("long"u8.ToArray());
        both.Root().ShouldBe(cluster.RootOf(2));
        both.LostValues.ShouldBe(0);
        both.Logs.ShouldAllBe(static log => log.Damages.Count > 0);
    }

    [Fact]
    public void A_log_that_ends_too_early_is_damaged()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.Do("SET a 1");
        TakenLog log = cluster.Take(0);

        using SavedCluster saved = cluster.Open(log.UpTo(log.Shard.EndOffset + 64));

        saved.Logs[0].Damages.ShouldNotBeEmpty();
        saved.Strings().ShouldBe("a=1");
    }

    [Fact]
    public void Keyspaces_have_the_numbers_that_clients_knew()
    {
        LoopCluster cluster = SavedClusters.Cluster(1);
        cluster.Do("SET a 1");
        cluster[0].Call("SWAPDB", "0", "5");
        cluster[0].ControlTurn((control, outbox) => control.Ask(new ClusterRequest(1, ((TestHost)cluster.Surroundings).ChangesAsked[0]), cluster.Now, outbox));
        cluster.Elapse(500);

        using SavedCluster saved = cluster.Open(cluster.Take(0));

        (saved.Strings(), saved.Strings(keyspace: 5)).ShouldBe(("", "a=1"));
    }

    private static BatchEntry Part(char key, Version stamp)
    {
        using var row = new ByteWriter();
        RowWriter.String(row, stamp, "9"u8, 0);
        return new BatchEntry(0, [(byte)key], stamp, row.Written.ToArray());
    }

    private static IEnumerable<long> EndsOfRecords(TakenLog log) =>
        RecordsOf(log).Select(record => (Convert.ToInt64(record.File[8..24], 16) * log.Shard.SegmentBytes) + record.Offset + record.Bytes);

    /// <summary>
    /// Flips one bit in the first matching record of each storage keyspace, except the node's local keyspace.
    /// </summary>
    private static void Spoil(TakenLog log, Func<string, bool> isChosen)
    {
        foreach (Found record in RecordsOf(log)
            .Where(record => record.Keyspace != KeyspaceSettings.LocalId && isChosen(record.Key))
            .DistinctBy(static record => record.Keyspace))
            log.Files.FlipBits(record.File, record.Offset + 32, 1, 1, new SeededRandom(1));
    }

    private static List<Found> RecordsOf(TakenLog log)
    {
        List<Found> records = [];
        foreach (string file in log.Files.List().Select(static file => file.Name).Where(static name => name.StartsWith("segment", StringComparison.Ordinal)))
            SegmentInspector.Inspect(log.Files, file, new Lister(file, records));
        return records;
    }

    private sealed record Found(string File, long Offset, int Bytes, byte Keyspace, string Key);

    private sealed class Lister(string file, List<Found> records) : IInspectionVisitor
    {
        public void Visit(in InspectedRecord record) => records.Add(
            new Found(file, record.Offset, record.Bytes, record.Keyspace, Encoding.Latin1.GetString(record.Key)));
    }
}
