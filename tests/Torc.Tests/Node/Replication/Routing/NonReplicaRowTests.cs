using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node.Replication.Paging;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Node.Replication.Routing;

/// <summary>
/// Tests updates of large rows and of rows on disk, from a node that is not one of their replicas (the outsider). The
/// key's coordinator (the home) proposes the result to its peers in one round. For a large row it proposes an edit,
/// which is only the difference from the previous row (the base).
/// </summary>
public sealed class NonReplicaRowTests
{
    private const string Key = HomeCluster.Tag;
    /// <summary>For how long after a write the same node may update the row without first reading a quorum.</summary>
    private const int LastWriterMs = 2_000;

    public enum Row
    {
        Missing,
        WithTtl,
        String10K,
        String40K,
        Hash10K,
        LargeHash,
        LargeList,
        PagedHash,
        SmallOnDisk,
        String10KOnDisk,
    }

    [Theory]
    [InlineData(Row.Missing, "SETNX {q} <10k>", ":1", "STRLEN {q}", ":10000")]
    [InlineData(Row.WithTtl, "INCR {q}", ":6", "GET {q}", "$1 6")]
    [InlineData(Row.String10K, "APPEND {q} x", ":10001", "STRLEN {q}", ":10001")]
    [InlineData(Row.String10K, "SET {q} y<10k> XX", "+OK", "STRLEN {q}", ":10001")]
    [InlineData(Row.String40K, "APPEND {q} x", ":40001", "STRLEN {q}", ":40001")]
    [InlineData(Row.Hash10K, "HSET {q} new v", ":1", "HLEN {q}", ":101")]
    [InlineData(Row.Hash10K, "EXPIREAT {q} 1900000000", ":1", "EXPIRETIME {q}", ":1900000000")]
    [InlineData(Row.LargeHash, "HSET {q} new v", ":1", "HGET {q} new", "$1 v")]
    [InlineData(Row.LargeHash, "EXPIREAT {q} 1900000000", ":1", "EXPIRETIME {q}", ":1900000000")]
    [InlineData(Row.LargeHash, "DEL {q}", ":1", "EXISTS {q}", ":0")]
    [InlineData(Row.LargeList, "LPOP {q}", "$2 f0", "LLEN {q}", ":599")]
    [InlineData(Row.LargeList, "LTRIM {q} 0 1", "+OK", "LLEN {q}", ":2")]
    [InlineData(Row.PagedHash, "HDEL {q} f700", ":1", "HLEN {q}", ":1999")]
    [InlineData(Row.PagedHash, "DEL {q}", ":1", "EXISTS {q}", ":0")]
    [InlineData(Row.SmallOnDisk, "INCR {q}", ":6", "GET {q}", "$1 6")]
    [InlineData(Row.String10KOnDisk, "APPEND {q} x", ":10001", "STRLEN {q}", ":10001")]
    public void An_update_takes_two_round_trips(Row row, string command, string reply, string read, string value)
    {
        foreach (bool isRecent in (bool[])[false, true])
        {
            HomeCluster cluster = With(row, isRecent);

            cluster.HopsOf(cluster.Outsider, command.Replace("<10k>", Text(10_000), StringComparison.Ordinal))
                .ShouldBe(4, $"recent: {isRecent}, {string.Join(' ', cluster.Messages.Select(static m => m.Kind))}");

            cluster.Outsider.TakeOutput().ShouldBe(reply);
            AllReplicasShouldAnswer(cluster, read, value);
        }
    }

    [Fact]
    public void A_large_row_is_proposed_as_an_edit_and_later_updates_skip_the_read()
    {
        HomeCluster cluster = With(Row.LargeHash);

        cluster.Run(cluster.Outsider, "HINCRBY {q} n 1").ShouldBe(":1");
        cluster.Run(cluster.Outsider, "HINCRBY {q} n 1").ShouldBe(":2");

        cluster.Count(PeerMessageKind.EditProposal).ShouldBe(2);
        cluster.Count(PeerMessageKind.Edit).ShouldBe(2);
        cluster.Messages.Max(static message => message.Body.Length).ShouldBeLessThan(500);
    }

    [Fact]
    public void An_update_that_changes_nothing_does_not_slow_down_the_next()
    {
        HomeCluster cluster = With(Row.LargeHash);

        cluster.HopsOf(cluster.Outsider, "HDEL {q} missing").ShouldBe(4);
        cluster.HopsOf(cluster.Outsider, "HDEL {q} f1").ShouldBe(4);

        cluster.Outsider.TakeOutput().ShouldBe(":0 :1");
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public void A_stale_replica_does_not_affect_the_result_of_an_edit_and_gets_the_row(int replica)
    {
        HomeCluster cluster = With(Row.LargeHash);
        int stale = cluster.Home.ReplicasOf(Key)[replica];
        cluster.Loop.Kill(stale);
        cluster.Run(cluster.Outsider, "HINCRBY {q} n 1").ShouldBe(":1");
        cluster.Loop.Elapse(LastWriterMs);
        cluster.Loop.RestartLinks(stale);

        cluster.Run(cluster.Outsider, "HINCRBY {q} n 1").ShouldBe(":2");

        cluster.Count(PeerMessageKind.ProposalRefusal).ShouldBe(replica == 0 ? 2 : 1);
        AllReplicasShouldAnswer(cluster, "HGET {q} n", "$1 2");
    }

    [Theory]
    [InlineData(Row.LargeHash)]
    [InlineData(Row.PagedHash)]
    public void An_edit_is_applied_once_whenever_its_coordinator_dies(Row row)
    {
        for (int hops = 1; hops < 4; hops++)
        {
            HomeCluster cluster = With(row);
            cluster.Outsider.SendPipelined("HINCRBY {q} n 1");
            for (int hop = 0; hop < hops; hop++)
                cluster.Loop.Hop();
            cluster.Loop.Kill(cluster.Home.Index);

            cluster.AwaitReplies(cluster.Outsider);
            cluster.Outsider.TakeOutput().ShouldBe(":1");
            cluster.Run(cluster.Outsider, "HGET {q} n").ShouldBe("$1 1");
        }
    }

    [Fact]
    public void An_accepted_edit_stands_if_a_plain_write_replaces_its_base_at_the_coordinator()
    {
        HomeCluster cluster = With(Row.LargeHash);
        cluster.Outsider.SendPipelined("HINCRBY {q} n 1");
        cluster.Loop.Hop();
        cluster.Loop.WallMs++;
        cluster.Replica.SendPipelined("SET {q} theirs");
        cluster.Loop.Deliver(cluster.Replica.Index, cluster.Home.Index);
        cluster.Loop.Deliver(cluster.Home.Index, cluster.LastReplica.Index);

        cluster.AwaitReplies(cluster.Outsider);

        cluster.Outsider.TakeOutput().ShouldBe(":1");
        cluster.Replica.TakeOutput().ShouldBe("+OK");
        AllReplicasShouldAnswer(cluster, "GET {q}", "$6 theirs");
    }

    [Theory]
    [InlineData(20, 2)]
    [InlineData(400, 0)]
    public void An_edit_is_proposed_after_a_page_fault_unless_the_disk_is_slow(int delayMs, int proposals)
    {
        HomeCluster cluster = With(Row.PagedHash);
        PushLogOutOfMemory(cluster);
        cluster.Run(cluster.Home, "HEXISTS {q} f1").ShouldBe(":1");
        cluster.Loop.ShardOf(cluster.Home.Index).Paging.Cache.EvictDownTo(bytesMax: 0);
        long faults = cluster.Loop.ShardOf(cluster.Home.Index).Paging.Faults;
        cluster.Home.HeldReads = new();
        cluster.Outsider.SendPipelined("HDEL {q} f700");
        cluster.Loop.Elapse(delayMs);

        FinishReads(cluster.Home);
        cluster.AwaitReplies(cluster.Outsider);

        cluster.Outsider.TakeOutput().ShouldBe(":1");
        cluster.Count(PeerMessageKind.EditProposal).ShouldBe(proposals);
        cluster.Loop.ShardOf(cluster.Home.Index).Paging.Faults.ShouldBeGreaterThan(faults);
    }

    [Theory]
    [InlineData(false, "$1 6")]
    [InlineData(true, "$1 5")]
    public void A_proposal_that_waits_for_the_disk_does_not_outlive_its_coordinator(bool dies, string value)
    {
        HomeCluster cluster = With(Row.SmallOnDisk);
        LoopNode peer = cluster.Replica;
        cluster.Run(peer, "TORC.CONSISTENCY READ ONE");
        peer.HeldReads = new();
        cluster.Outsider.SendPipelined("INCR {q}");
        cluster.Loop.Hop();
        cluster.Loop.Hop();
        if (dies)
        {
            cluster.Loop.Kill(cluster.Home.Index);
            cluster.Loop.RestartLinks(cluster.Home.Index);
        }

        FinishReads(peer);

        peer.Send("GET", Key).ShouldBe(value);
    }

    private static void FinishReads(LoopNode node)
    {
        Queue<(int Shard, ColdRead Read)> held = node.HeldReads!;
        held.ShouldNotBeEmpty();
        node.HeldReads = null;
        foreach ((int shard, ColdRead read) in held)
            node.Read(shard, read);
    }

    private static void AllReplicasShouldAnswer(HomeCluster cluster, string read, string value)
    {
        foreach (LoopNode replica in new[] { cluster.Home, cluster.Replica, cluster.LastReplica })
            cluster.Run(replica, "TORC.CONSISTENCY READ ONE", read).ShouldBe($"+OK {value}");
    }

    /// <summary>
    /// Creates a cluster with the given kind of row. If the row is recent, the node that wrote it last may skip the
    /// quorum read of the next update.
    /// </summary>
    private static HomeCluster With(Row row, bool isRecent = false)
    {
        bool isOnDisk = row is Row.SmallOnDisk or Row.String10KOnDisk or Row.PagedHash;
        var options = new NodeOptions
        {
            RepairIntervalMs = 1_000_000,
            TombstoneAgeMs = 2 * LastWriterMs,
            ChunkBytes = 4 << 10,
            Paging = row == Row.PagedHash ? new PagingOptions { MemoryBytesMax = 96 << 10 } : new PagingOptions(),
        };
        StorageOptions storage = HomeCluster.Durable with
        {
            LargeRows = new LargeCollections(),
            ResidentBytesMax = isOnDisk ? 1 : 1 << 26,
        };
        var cluster = new HomeCluster(new LoopCluster(4, partitions: 1, shards: 1, options: options, storage: storage));
        RunSlowly(cluster, CommandsFor(row));
        if (isOnDisk)
            PushLogOutOfMemory(cluster);
        cluster.Loop.Elapse(isRecent ? 0 : LastWriterMs);
        if (row == Row.PagedHash)
            cluster.Loop.RowOf(cluster.Home.Index, Key)!.IsPaged.ShouldBeTrue();
        foreach (LoopNode node in cluster.Nodes)
            node.Disks[0].IsCached = static () => false;
        cluster.Messages.Clear();
        return cluster;
    }

    private static void PushLogOutOfMemory(HomeCluster cluster) =>
        RunSlowly(cluster, Enumerable.Range(0, 16).Select(i => $"SET {cluster.Loop.WallMs}:{i} {Text(50_000)}"));

    private static void RunSlowly(HomeCluster cluster, IEnumerable<string> commands)
    {
        foreach (string command in commands)
        {
            cluster.Run(cluster.Home, command).ShouldNotStartWith("-");
            cluster.Loop.Elapse(60);
        }
    }

    private static IEnumerable<string> CommandsFor(Row row) => row switch
    {
        Row.WithTtl => ["SET {q} 5", "EXPIRE {q} 100000"],
        Row.SmallOnDisk => ["SET {q} 5"],
        Row.String10K or Row.String10KOnDisk => [$"SET {Key} {Text(10_000)}"],
        Row.String40K => [$"SET {Key} {Text(40_000)}"],
        Row.Hash10K => Fill("HSET", 100),
        Row.LargeHash => Fill("HSET", 300),
        Row.LargeList => Fill("RPUSH", 300),
        Row.PagedHash => Fill("HSET", 2_000),
        _ => [],
    };

    private static IEnumerable<string> Fill(string command, int pairs) => Enumerable.Range(0, pairs).Chunk(100)
        .Select(chunk => $"{command} {Key} {string.Join(' ', chunk.Select(static i => $"f{i} {Text(100)}"))}");

    private static string Text(int length) => new('x', length);
}
