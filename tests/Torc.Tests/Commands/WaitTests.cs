using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Transactions.Homes;

namespace Torc.Tests.Commands;

/// <summary>Tests WAIT and WAITAOF. Commands are separated by "|".</summary>
public sealed class WaitTests
{
    private static string ManyWrites => string.Join('|', Enumerable.Range(0, 50).Select(static key => $"SET k{key} v"));

    public static TheoryData<string, string, string> Writes => new()
    {
        { "SET k new", "GET k", "$3 new" },
        { "DEL k", "EXISTS k", ":0" },
        { "APPEND k er", "GET k", "$5 older" },
        { "PEXPIREAT k 1900000000000", "PEXPIRETIME k", ":1900000000000" },
        { "MSET other 1 k new", "GET k", "$3 new" },
        { "MULTI|SET other 1|SET k new|EXEC", "GET k", "$3 new" },
        { "EVAL redis.call('SET','k','new') 1 other", "GET k", "$3 new" },
        { "FLUSHDB", "EXISTS k", ":0" },
        { $"{ManyWrites}|SET k new", "GET k", "$3 new" },
    };

    [Theory]
    [InlineData(3, "QUORUM")]
    [InlineData(3, "ONE")]
    [InlineData(6, "QUORUM")]
    public void All_replicas_are_counted_on_a_healthy_cluster(int nodes, string level)
    {
        var cluster = new LoopCluster(nodes);
        Ask(cluster, "WAIT 2 1000").ShouldBe(":2");
        Ask(cluster, $"TORC.CONSISTENCY WRITE {level}");

        for (int key = 0; key < 20; key++)
            cluster[0].CallPipelined($"SET k{key} v", "WAIT 2 1000").ShouldBe("+OK :2");
    }

    [Theory]
    [MemberData(nameof(Writes))]
    public void A_replica_counts_only_when_it_has_the_write(string writes, string read, string reply)
    {
        var cluster = new LoopCluster(3);
        cluster.Ask(1, "SET", "k", "old");
        cluster.Ask(2, "TORC.CONSISTENCY", "READ", "ONE");
        cluster[2].Interceptor = MessageFilter.Only();
        Ask(cluster, writes).ShouldNotMatch("(^| )-");
        Ask(cluster, "WAIT 1 0").ShouldBe(":1");
        Ask(cluster, "WAIT 2 200").ShouldBe(":1");
        cluster[2].Interceptor = null;
        cluster[2].Call("GET", "k").ShouldBe("$3 old");

        Ask(cluster, "WAIT 2 15000").ShouldBe(":2");

        cluster[2].Call(read.Split(' ')).ShouldBe(reply);
    }

    [Fact]
    public void A_transaction_counts_as_a_write_of_the_connection_that_retries_it()
    {
        string[] transaction = ["MULTI", "TORC.REQUEST id", "INCR n", "EXEC"];
        var cluster = new LoopCluster(3);
        cluster[2].Interceptor = MessageFilter.Only();
        Ask(cluster, string.Join('|', transaction)).ShouldEndWith(":1");
        cluster[0].Reconnect();

        Ask(cluster, string.Join('|', transaction)).ShouldEndWith(":1");

        cluster[2].Interceptor = null;
        cluster[2].LiveRecords().ShouldBe(0);
        Ask(cluster, "WAIT 2 15000").ShouldBe(":2");
        cluster[2].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_replica_that_has_missed_a_write_fetches_it_at_once()
    {
        var cluster = new LoopCluster(3);
        cluster[2].Interceptor = MessageFilter.Only();
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster[2].Interceptor = null;
        cluster[2].LiveRecords().ShouldBe(0);

        cluster[0].Call("WAIT", "2", "0").ShouldBe(":2");

        cluster[2].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_large_value_on_disk_is_fetched_too()
    {
        LoopCluster cluster = ChunkedCluster.Of(3, residentBytes: 1 << 20);
        cluster[2].Interceptor = MessageFilter.Only();
        cluster.FillHash("k", thousands: 12);
        cluster[2].Interceptor = null;

        Ask(cluster, "WAIT 2 10000").ShouldBe(":2");

        cluster.Ask(2, "TORC.CONSISTENCY", "READ", "ONE");
        cluster.Ask(2, "HLEN", "k").ShouldBe(":12000");
    }

    [Fact]
    public void The_wait_lasts_until_its_timeout_or_until_a_node_returns()
    {
        var cluster = new LoopCluster(3);
        cluster.Kill(2);
        cluster[0].CallPipelined("SET k v", "WAIT 2 500").ShouldBe("+OK");
        cluster.Elapse(480);
        cluster[0].TakeOutput().ShouldBe("");
        cluster.Elapse(60);
        cluster[0].TakeOutput().ShouldBe(":1");

        cluster[0].Call("WAIT", "2", "0").ShouldBe("");
        cluster.Elapse(20_000);
        cluster[0].TakeOutput().ShouldBe("");
        cluster.RestartLinks(2);
        cluster.Elapse(2_000);

        cluster[0].TakeOutput().ShouldBe(":2");
        cluster[2].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_wait_that_times_out_leaves_less_to_do_for_the_next()
    {
        var cluster = new LoopCluster(3, partitions: 256, shards: 1);
        WriteToAllPartitions(cluster);
        List<string> replies = [];

        while (replies.Count < 20 && !replies.Contains(":2"))
        {
            cluster[0].SendPipelined("WAIT 2 50");
            while (!cluster[0].IsIdle)
                cluster.ElapseOneHop(20);
            replies.Add(cluster[0].TakeOutput());
        }

        replies.Distinct().ShouldBe([":1", ":2"]);
    }

    [Fact]
    public void A_wait_that_times_out_remembers_the_writes_that_it_could_not_confirm()
    {
        var cluster = new LoopCluster(3);
        Ask(cluster, "SET early v");
        cluster[2].Interceptor = MessageFilter.Only();
        Ask(cluster, "SET late v");
        cluster[2].Interceptor = MessageFilter.Only(PeerMessageKind.Forward);
        Ask(cluster, "WAIT 2 200|WAIT 1 0|WAIT 2 200").ShouldBe(":1 :1 :1");
        cluster[2].Interceptor = null;

        Ask(cluster, "WAIT 2 15000").ShouldBe(":2");

        cluster[2].LiveRecords().ShouldBe(2);
    }

    [Theory]
    [InlineData("COPY {q}a {q}b DB 1", "{q}b")]
    [InlineData("MOVE {q}a 1", "{q}a")]
    public void A_write_to_another_database_is_confirmed_if_it_ran_at_a_home(string write, string key)
    {
        var cluster = new HomeCluster();
        (LoopNode client, LoopNode lagging) = (cluster.Outsider, cluster.LastReplica);
        cluster.Run(cluster.Home, "SET {q}a v").ShouldBe("+OK");
        cluster.Loop.RouteTo(HomeCluster.Tag, isBusy: true, "{q}a", "{q}b");
        lagging.Interceptor = MessageFilter.Only();
        cluster.Run(client, write).ShouldBe(":1");
        cluster.Loop.Elapse(100);
        cluster.Outcomes.ShouldNotBeEmpty();
        lagging.Interceptor = null;

        cluster.Run(client, "WAIT 2 1000").ShouldBe(":2");

        cluster.Run(lagging, "SELECT 1", "TORC.CONSISTENCY READ ONE", $"GET {key}").ShouldBe("+OK +OK $1 v");
    }

    [Fact]
    public void Writes_at_ONE_can_be_confirmed_while_a_node_is_down()
    {
        var cluster = new LoopCluster(3);
        Ask(cluster, "TORC.CONSISTENCY WRITE ONE|SET a 1|WAIT 1 0").ShouldStartWith("+OK +OK :");
        cluster.Kill(2);

        Ask(cluster, "SET b 1|WAIT 1 1000").ShouldBe("+OK :1");
    }

    [Fact]
    public void A_write_whose_only_replica_is_down_is_not_confirmed()
    {
        var cluster = new LoopCluster(4);
        string key = Enumerable.Range(0, 100).Select(static number => $"k{number}")
            .First(name => !cluster[0].ReplicasOf(name).Contains((ushort)0));
        Ask(cluster, "TORC.CONSISTENCY WRITE ONE");
        for (int node = 1; node < 4; node++)
            cluster[node].Interceptor = MessageFilter.Without(PeerMessageKind.Write);
        Ask(cluster, $"SET {key} v").ShouldBe("+OK");
        cluster.Kill(Enumerable.Range(1, 3).Single(node => cluster[node].LiveRecords() == 1));

        Ask(cluster, "WAIT 1 300").ShouldBe(":0");
    }

    [Fact]
    public void Local_replicas_are_counted_while_the_other_data_center_is_down()
    {
        var cluster = new LoopCluster(6, dataCenters: 2, replicas: 6);
        Ask(cluster, "TORC.CONSISTENCY WRITE LOCAL_QUORUM|SET a 1|WAIT 5 1000").ShouldBe("+OK +OK :5");
        Array.ForEach([1, 3, 5], cluster.Kill);

        Ask(cluster, "SET b 1|WAIT 5 300").ShouldBe("+OK :2");
    }

    [Theory]
    [InlineData(false, ":2")]
    [InlineData(true, "-UNBLOCKED client unblocked via CLIENT UNBLOCK")]
    public void A_wait_for_more_replicas_than_exist_can_be_unblocked(bool withError, string reply)
    {
        var cluster = new LoopCluster(3);
        cluster[0].CallPipelined("SET k v", $"WAIT {long.MaxValue} 0").ShouldBe("+OK");
        cluster[0].Session.IsBlocked.ShouldBeTrue();

        cluster[0].Session.Unblock(withError, cluster.Now);
        cluster.Elapse(500);

        cluster[0].TakeOutput().ShouldBe(reply);
        Ask(cluster, "GET k").ShouldBe("$1 v");
    }

    [Theory]
    [InlineData(ClusterLevel.Newest, "SET k v|MULTI|WAIT 3 0|EXEC", "+OK +OK +QUEUED *1 :1")]
    [InlineData(9, "SET k v|WAIT 3 0", "+OK :1")]
    public void Inside_a_transaction_or_during_an_upgrade_the_known_count_is_returned(
        byte level, string commands, string replies) =>
        Ask(new LoopCluster(3, levelMax: level), commands).ShouldBe(replies);

    [Theory]
    [InlineData(1, Durability.EverySecond, "WAITAOF 1 0 500", "*2 :1 :0")]
    [InlineData(3, Durability.EverySecond, "WAITAOF 1 2 500", "*2 :1 :2")]
    [InlineData(3, Durability.OperatingSystem, "WAITAOF 1 2 500", "*2 :1 :2")]
    [InlineData(3, Durability.Always, "WAITAOF 1 2 500", "*2 :1 :2")]
    public void WAITAOF_makes_the_replicas_sync(int nodes, Durability durability, string command, string reply)
    {
        LoopCluster cluster = WithLog(nodes, durability);
        Ask(cluster, "SET k v").ShouldBe("+OK");
        ShardStore[] stores = [.. Enumerable.Range(0, nodes).Select(node => cluster.StoreOf(node))];
        long[] written = [.. stores.Select(static store => store.AppendedOffset)];

        Ask(cluster, command).ShouldBe(reply);

        for (int node = 0; node < nodes && durability != Durability.Always; node++)
            stores[node].DurableOffset.ShouldBeGreaterThanOrEqualTo(written[node]);
    }

    [Fact]
    public void WAITAOF_does_not_count_a_replica_whose_disk_hangs()
    {
        LoopCluster cluster = WithLog(3, Durability.EverySecond);
        cluster[2].HangDisks();

        Ask(cluster, "SET k v|WAITAOF 1 2 500").ShouldBe("+OK *2 :1 :1");
    }

    [Fact]
    public void A_replica_that_does_not_answer_does_not_keep_the_others_from_being_asked()
    {
        LoopCluster cluster = WithLog(3, Durability.EverySecond, partitions: 256);
        WriteToAllPartitions(cluster);
        cluster[2].Interceptor = MessageFilter.Only();

        Ask(cluster, "WAITAOF 1 1 2000").ShouldBe("*2 :1 :1");
    }

    [Fact]
    public void WAITAOF_counts_nothing_without_a_log()
    {
        var cluster = new LoopCluster(3);

        Ask(cluster, "SET k v|WAITAOF 0 1 100").ShouldBe("+OK *2 :0 :0");
        Ask(cluster, "WAITAOF 1 0 0")
            .ShouldBe("-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
    }

    private static void WriteToAllPartitions(LoopCluster cluster) =>
        cluster.Ask(0, ["MSET", .. Enumerable.Range(0, 2_000).SelectMany(static key => (string[])[$"k{key}", "v"])])
            .ShouldBe("+OK");

    private static LoopCluster WithLog(int nodes, Durability durability, int partitions = 8)
    {
        StorageDescription storage = new TestHost().Storage with
        {
            Mode = "log",
            Durability = durability == Durability.Always ? "always" : "everysec",
        };
        return new LoopCluster(
            nodes, partitions, shards: 1, nodeHost: new TestHost { Storage = storage },
            storage: new StorageOptions
            {
                SegmentBytes = 1 << 20,
                Mode = StorageMode.Log,
                Durability = durability,
                LargeRows = new LargeCollections(),
            });
    }

    private static string Ask(LoopCluster cluster, string commands) =>
        string.Join(' ', commands.Split('|').Select(command => cluster.Ask(0, command.Split(' '))));
}
