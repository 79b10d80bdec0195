using System.Text;
using Torc.Base;
using Torc.Commands.Restore.Reading;
using Torc.Core.Maps;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Resharding;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Inspection;
using Torc.Tests.Commands.Restore;
using Torc.Tests.Node.Replication.Chunks;
using static Torc.Tests.Node.Replication.Paging.MovedValueTests;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>Tests renames within a partition, in which each replica gives its own chunks to the new key.</summary>
public sealed class HandoverTests
{
    private const string Live = "{t}live", Staging = "{t}staging", Old = "{t}old", Other = "{t}other";

    /// <summary>Long enough for all grace periods of garbage collection to end.</summary>
    private const int CleanupMs = 220_000;

    private static readonly string[] Keys = [Live, Staging, Old, Other];

    /// <summary>A chain, a cycle, changes on the way, and a new value under an old name.</summary>
    private static readonly string[] Shuffle =
    [
        $"RENAME {Live} {Old}", $"HSET {Staging} 1 before", $"RENAME {Staging} {Live}", $"HSET {Live} 2 after",
        $"RENAME {Live} {{t}}spare", $"RENAME {Other} {Live}", $"RENAME {{t}}spare {Other}", $"HSET {Staging} 3 new",
    ];

    [Theory]
    [InlineData(1, "record", "hash")]
    [InlineData(3, "record", "zset")]
    [InlineData(3, "chunked", "list")]
    [InlineData(3, "chunked", "string")]
    [InlineData(1, "paged", "stream")]
    [InlineData(3, "paged", "hash")]
    public void Every_replica_keeps_its_records_and_its_loaded_row(int nodes, string form, string type)
    {
        LoopCluster cluster = Open(nodes, form);
        Fill(cluster, Staging, type, elements: 130);
        cluster.Elapse(3_000);
        string content = Describe(cluster, 0, Staging, type);
        cluster.Ask(0, "RENAME", Staging, Old).ShouldBe("+OK"); // splits a value that is one record
        cluster.Elapse(20_000);
        cluster.Ask(0, "PERSIST", Old).ShouldBe(":0");
        LargeRow?[] rows = [.. Enumerable.Range(0, nodes).Select(node => cluster.RowOf(node, Old))];
        (long logged, long sent) = (LoggedBytes(cluster), cluster.BytesSent);

        cluster.Ask(0, "RENAMENX", Old, Staging).ShouldBe(":1");
        Run(cluster, nodes - 1, [$"DEL {Live}", $"RENAME {Staging} {Live}"], isScript: false).ShouldBe("*2 :0 +OK");
        Run(cluster, 0, [$"RENAME {Live} {Other}", $"RENAME {Other} {Old}"], isScript: true).ShouldBe("*2 +OK +OK");

        (LoggedBytes(cluster) - logged).ShouldBeLessThan(26_000, "the size of one copy");
        (cluster.BytesSent - sent).ShouldBeLessThan(3 * 26_000, "one copy for each rename");
        for (int node = 0; node < nodes; node++)
            cluster.RowOf(node, Old).ShouldNotBeNull().ShouldBeSameAs(rows[node]);
        cluster.Ask(0, "MOVE", Old, "1").ShouldBe(":1");
        cluster.Elapse(20_000);
        cluster.Crash(0, new SeededRandom(1));
        cluster.Ask(0, "SELECT", "1").ShouldBe("+OK");
        Describe(cluster, 0, Old, type).Replace(Old, Staging, StringComparison.Ordinal).ShouldBe(content);
    }

    [Fact]
    public void A_long_string_is_renamed_over_another_without_loading_either()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        string text = ChunkedCluster.Text(400_000);
        cluster.Ask(0, "SET", Live, ChunkedCluster.Text(300_000, seed: 2)).ShouldBe("+OK");
        cluster.Ask(0, "SET", Staging, text).ShouldBe("+OK");
        long chunks = cluster.ChunksOf(0);

        Run(cluster, 1, [$"DEL {Live}", $"RENAME {Staging} {Live}", $"EXPIRE {Live} 900"], isScript: false)
            .ShouldBe("*3 :1 +OK :1");

        cluster.ChunksOf(0).ShouldBe(chunks);
        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, Live)!.IsLoaded.ShouldBeFalse();
        cluster.Elapse(20_000);
        cluster.ChunksOf(0).ShouldBeLessThan(chunks);
        cluster.Ask(2, "GET", Live).ShouldBe($"$400000 {text}");
        Run(cluster, 0, [$"RENAME {Live} {Old}", $"GETRANGE {Old} 0 2"], isScript: true)
            .ShouldBe($"*2 +OK $3 {text[..3]}");
    }

    [Fact]
    public void A_long_string_is_copied_to_another_partition_without_loading_it()
    {
        LoopCluster cluster = Open(3, "chunked");
        string text = ChunkedCluster.Text(200_000);
        cluster.Ask(0, "SET", Staging, text).ShouldBe("+OK");

        cluster.Ask(0, "COPY", Staging, "elsewhere").ShouldBe(":1");

        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, Staging)!.IsLoaded.ShouldBeFalse();
        cluster.Ask(1, "GET", "elsewhere").ShouldBe($"$200000 {text}");
    }

    [Fact]
    public void A_node_without_files_hands_over_a_chunked_value()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, StorageMode.Memory);
        cluster.FillHash(Staging, thousands: 8);
        cluster.Elapse(20_000);
        LargeRow row = cluster.RowOf(2, Staging)!;

        cluster.Ask(0, "RENAME", Staging, Live).ShouldBe("+OK");

        cluster.RowOf(2, Live).ShouldBeSameAs(row);
        cluster.Ask(1, "HGET", Live, "field7").ShouldBe("$6 value7");
        cluster.Ask(0, "DEL", Live).ShouldBe(":1");
        cluster.Elapse(CleanupMs);
        ShouldStoreNothing(cluster);
    }

    [Theory]
    [InlineData("chunked")]
    [InlineData("paged")]
    public void A_checkpoint_that_is_running_finishes_under_the_new_key(string form)
    {
        LoopCluster cluster = WithValues(3, form);
        cluster.Ask(0, "HSET", Staging, "1", "changed").ShouldBe(":0");
        string content = Describe(cluster, 0, Staging, "hash");
        LargeRow row = cluster.RowOf(2, Staging)!;
        ChunkManifest before = row.Manifest!;
        var held = new Queue<(int Shard, ColdRead Read)>();
        cluster[2].HeldReads = held;
        var key = new RecordKey(0, (ushort)cluster[0].PartitionOf(Staging), Encoding.ASCII.GetBytes(Staging));
        ChunkOwner owner = cluster.ShardOf(2).Chunks.OwnerOf(key);
        cluster[2].ShardTurn(0, shard => shard.Chunks.Checkpoint(owner, row).ShouldNotBeNull());

        cluster.Ask(0, "RENAME", Staging, Live).ShouldBe("+OK");
        owner.IsCheckpointing.ShouldBeTrue();
        cluster[2].HeldReads = null;
        while (held.TryDequeue(out (int Shard, ColdRead Read) next))
            cluster[2].Read(next.Shard, next.Read);

        cluster.RowOf(2, Live).ShouldBeSameAs(row);
        row.Manifest.ShouldNotBeSameAs(before);
        cluster.Elapse(CleanupMs);
        ShouldAgree(cluster);
        Describe(cluster, 2, Live, "hash").ShouldBe(content);
    }

    [Fact]
    public void A_rename_that_is_aborted_leaves_both_values()
    {
        LoopCluster cluster = WithValues(3, "paged");
        string before = Contents(cluster, 0);
        cluster[0].Send("RENAME", Staging, Live);
        for (int hop = 0; hop < 100 && cluster.ShardOf(0).Locks.IsEmpty; hop++)
            cluster.Hop();
        cluster.ShardOf(0).Chunks.Owners.ShouldContain(static owner => owner.IsPinned);

        cluster.Kill(0);
        cluster.Elapse(10_000);
        cluster.RestartLinks(0);
        cluster.Elapse(30_000);

        cluster[0].TakeOutput().ShouldStartWith("-");
        cluster.ShardOf(0).Chunks.Owners.ShouldNotContain(static owner => owner.IsPinned);
        Contents(cluster, 0).ShouldBe(before);
        ShouldAgree(cluster);
    }

    [Theory]
    [InlineData("GET", Staging)]
    [InlineData("GET", Live)]
    [InlineData("SET", Staging)]
    [InlineData("SET", Live)]
    public void A_transfer_of_a_long_string_continues_while_its_key_is_renamed(string command, string key)
    {
        LoopCluster cluster = ChunkedCluster.Of(4);
        ushort[] replicas = cluster[0].ReplicasOf(Live);
        LoopNode renamer = cluster[replicas[0]];
        LoopNode client = cluster[Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node))];
        Dictionary<string, string> texts = Keys.Index()
            .ToDictionary(static each => each.Item, static each => ChunkedCluster.Text(600_000, (ulong)each.Index + 1));
        cluster.Ask(0, "SET", Live, texts[Live]).ShouldBe("+OK");
        cluster.Ask(0, "SET", Staging, texts[Staging]).ShouldBe("+OK");
        cluster.Elapse(1_000);
        client.Send(command == "GET" ? [command, key] : [command, key, texts[Other]]);
        for (int hop = 0; hop < 6; hop++)
            cluster.Hop();
        renamer.Send("RENAME", Staging, Live);
        for (int hop = 0; hop < 100 && !renamer.IsIdle; hop++)
            cluster.Hop();
        client.IsIdle.ShouldBeFalse("the transfer is still running");

        cluster.Elapse(3_000);

        renamer.TakeOutput().ShouldBe("+OK");
        client.TakeOutput().ShouldBe(command == "GET" ? $"$600000 {texts[key]}" : "+OK");
        cluster.Elapse(20_000);
        if (command == "SET")
            cluster.Ask(2, "GET", key).ShouldBe($"$600000 {texts[Other]}");
    }

    [Theory]
    [InlineData("record")]
    [InlineData("chunked")]
    [InlineData("paged")]
    [Trait("Category", "Long")]
    public void Storage_levels_off_while_a_value_is_rebuilt_and_published(string form)
    {
        LoopCluster cluster = Open(3, form);
        List<long> records = [];
        for (int cycle = 0; cycle < 12; cycle++)
        {
            Fill(cluster, Staging, "list", elements: 100);
            cluster.Ask(0, "LPUSH", Staging, $"{cycle}").ShouldBe(":101");
            cluster.Elapse(1_000);
            cluster.Ask(cycle % 3, "RENAME", Staging, Live).ShouldBe("+OK");
            if (cycle == 5)
                cluster.Crash(1, new SeededRandom(1));
            cluster.Elapse(cycle is 3 or 11 ? CleanupMs : 1_000);
            cluster.Ask(1, "LINDEX", Live, "0").ShouldEndWith($" {cycle}");
            records.Add(Count(cluster, KeyspaceSettings.ChunksId) + Count(cluster, KeyspaceSettings.TreeNodesId));
        }

        records[11].ShouldBeInRange(1, records[3] * 5 / 4);
        Count(cluster, KeyspaceSettings.ChunkOwnersId).ShouldBe(3);
        cluster.Ask(0, "PEXPIRE", Live, "10").ShouldBe(":1");
        cluster.Elapse(CleanupMs);
        ShouldStoreNothing(cluster);
    }

    [Theory]
    [InlineData("chunked")]
    [InlineData("paged")]
    public void A_log_that_ends_anywhere_in_the_commit_gives_all_or_nothing_in_a_backup_and_after_a_restart(string form)
    {
        LoopCluster cluster = WithValues(1, form);
        string before = Contents(cluster, 0);
        LogBackup start = cluster.BackUpLog(0);
        Run(cluster, 0, Shuffle, isScript: false).ShouldNotContain("-");
        LogBackup end = cluster.BackUpLog(0);
        string after = Contents(cluster, 0);
        string[] saved = [Saved(cluster, start), Saved(cluster, end)];
        HashSet<string> outcomes = [];

        foreach (long offset in SavedClusterTests.EndsOfRecords(end).Where(offset => offset >= start.Shard.EndOffset))
        {
            LogBackup cut = end.UpTo(offset);
            Restart(cluster, cut);
            Saved(cluster, cut).ShouldBeOneOf(saved);
            cluster.Elapse(30_000);
            Restart(cluster, cluster.BackUpLog(0));
            outcomes.Add(Contents(cluster, 0));
        }

        outcomes.ShouldBe([before, after], ignoreOrder: true);
    }

    [Theory]
    [InlineData("record", 0)]
    [InlineData("chunked", 1)]
    [InlineData("paged", 0)]
    [InlineData("paged", 2)]
    public void A_replica_that_crashes_at_any_step_ends_up_like_the_others(string form, int crashed)
    {
        for (int hops = 4; hops < 24; hops += 3)
        {
            LoopCluster cluster = WithValues(3, form);
            cluster[0].SendPipelined(["MULTI", .. Shuffle, "EXEC"]);
            for (int hop = 0; hop < hops; hop++)
                cluster.Hop();
            cluster[crashed].SyncDisks();
            cluster.Kill(crashed);
            var random = new SeededRandom((ulong)hops);
            cluster.StartOn(crashed, cluster[crashed].Disks[0].CrashClone(random, CrashOptions.Draw(random)));
            cluster.Elapse(1_000);
            cluster.RestartLinks(crashed);
            cluster.Elapse(30_000);
            cluster[0].TakeOutput();

            cluster.Ask(1, ["EXISTS", .. Keys]).ShouldBe(":4");
            cluster.Ask(1, "HLEN", Live).ShouldBeOneOf(":50", ":80");
            cluster.Ask(1, "HLEN", Old).ShouldBe(cluster.Ask(1, "HLEN", Live) == ":80" ? ":50" : ":70");
            ShouldAgree(cluster);
        }
    }

    [Theory]
    [InlineData("chunked")]
    [InlineData("paged")]
    public void A_replica_that_has_missed_renames_is_repaired(string form)
    {
        LoopCluster cluster = WithValues(3, form);
        cluster.Kill(2);
        cluster.Elapse(5_000);
        Run(cluster, 0, Shuffle, isScript: false).ShouldNotContain("-");
        cluster.Ask(0, "HSET", Live, "1", "missed").ShouldBe(":0");
        string expected = Contents(cluster, 0);

        cluster.RestartLinks(2);
        cluster.Elapse(90_000);

        ShouldAgree(cluster);
        Contents(cluster, 2).ShouldBe(expected);
        cluster.Ask(0, "FLUSHALL").ShouldBe("+OK");
        cluster.Elapse(CleanupMs);
        ShouldStoreNothing(cluster);
    }

    [Fact]
    public void The_value_is_copied_if_too_few_replicas_have_its_version()
    {
        LoopCluster cluster = WithValues(3, "chunked");
        cluster.Cut(0, 2);
        cluster.Cut(1, 2);
        cluster.Ask(0, "HSET", Staging, "1", "missed").ShouldBe(":0");
        cluster.DropFrames(0, 2);
        cluster.DropFrames(1, 2);
        cluster.Heal(0, 2);
        cluster.Heal(1, 2);
        cluster.Ask(0, "TORC.CONSISTENCY", "READ", "QUORUM", "WRITE", "ALL").ShouldBe("+OK");

        cluster.Ask(0, "RENAME", Staging, Live).ShouldBe("+OK");

        cluster.Ask(2, "HGET", Live, "1").ShouldBe("$6 missed");
        ShouldAgree(cluster);
    }

    [Theory]
    [InlineData("record", Live)]
    [InlineData("chunked", Live)]
    [InlineData("paged", Live)]
    [InlineData("record", "elsewhere")]
    [InlineData("chunked", "elsewhere")]
    [InlineData("paged", "elsewhere")]
    public void A_moved_hash_expires_its_fields_and_then_its_key(string form, string destination)
    {
        LoopCluster cluster = Open(3, form);
        (cluster[0].PartitionOf(destination) == cluster[0].PartitionOf(Staging)).ShouldBe(destination == Live);
        Fill(cluster, Staging, "hash", elements: 130);
        foreach ((int half, int[] fields) in Enumerable.Range(1, 130).Chunk(65).Index())
        {
            cluster.Ask(0, ["HEXPIRE", Staging, $"{10 + (20 * half)}", "FIELDS", "65", .. fields.Select(n => $"{n}")])
                .ShouldStartWith("*65 :1");
        }
        cluster.Elapse(3_000);

        cluster.Ask(0, "RENAME", Staging, destination).ShouldBe("+OK");

        cluster.Elapse(15_000);
        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, destination)!.Length.ShouldBeInRange(13_000, 17_000, "half of the fields are removed");
        cluster.Elapse(20_000);
        for (int node = 0; node < 3; node++)
            cluster.RowOf(node, destination).ShouldBeNull();
        cluster.Ask(0, "DBSIZE").ShouldBe(":0");
    }

    [Fact]
    public void During_an_upgrade_the_chunks_are_copied()
    {
        LoopCluster cluster = Open(3, "chunked", ClusterLevel.Handovers - 1);
        Fill(cluster, Staging, "hash", elements: 700);

        cluster.Ask(0, "RENAME", Staging, Live).ShouldBe("+OK");

        Count(cluster, KeyspaceSettings.ChunkOwnersId).ShouldBe(0);
        cluster.Ask(0, "HLEN", Live).ShouldBe(":700");
    }

    /// <summary>Creates hashes of 50, 60, 70 and 80 fields, one of which has been renamed before.</summary>
    private static LoopCluster WithValues(int nodes, string form)
    {
        LoopCluster cluster = Open(nodes, form);
        Fill(cluster, Other, "hash", elements: 70);
        cluster.Elapse(1_000);
        cluster.Ask(0, "RENAME", Other, Old).ShouldBe("+OK");
        Fill(cluster, Live, "hash", elements: 50);
        Fill(cluster, Staging, "hash", elements: 60);
        Fill(cluster, Other, "hash", elements: 80);
        cluster.Elapse(2_000);
        return cluster;
    }

    private static void Restart(LoopCluster cluster, LogBackup log)
    {
        var disk = new CrashableDisk();
        new Resharder(cluster.Storage, cluster.Partitions, cluster.Now)
            .Run([new PastLog(log.Files, log.Shard.SegmentBytes, log.Shard.EndOffset)], [disk]);
        cluster.StartOn(0, disk);
    }

    private static string Contents(LoopCluster cluster, int node) =>
        string.Join('\n', Keys.Select(key => Describe(cluster, node, key, "hash")));

    private static string Saved(LoopCluster cluster, LogBackup log)
    {
        using SavedCluster saved = cluster.Open(log);
        return string.Join(' ', saved.Values(0, cluster[0].PartitionOf(Live))
            .Select(static value => $"{Encoding.Latin1.GetString(value.Key)}={StableHash.Hash64(value.Bytes)}"));
    }

    /// <summary>Each replica's own log must have all chunks and nodes of the same values.</summary>
    private static void ShouldAgree(LoopCluster cluster) =>
        Enumerable.Range(0, 3).Select(node => Saved(cluster, cluster.BackUpLog(node))).Distinct().ShouldHaveSingleItem()
            .Split(' ').Length.ShouldBe(Keys.Count(key => cluster.Ask(1, "EXISTS", key) == ":1"));

    private static void ShouldStoreNothing(LoopCluster cluster) =>
        new[] { KeyspaceSettings.ChunksId, KeyspaceSettings.TreeNodesId, KeyspaceSettings.ChunkOwnersId }
            .Select(keyspace => Count(cluster, keyspace)).ShouldBe([0, 0, 0]);

    private static long Count(LoopCluster cluster, byte keyspace) => Enumerable.Range(0, 3)
        .Sum(node => cluster.StoreOf(node).Counts(keyspace, (ushort)cluster[0].PartitionOf(Live)).Records);

    private static long LoggedBytes(LoopCluster cluster) => cluster.StoreOf(0).Statistics.AppendedBytesTotal;
}
