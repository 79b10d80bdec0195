using Torc.Node;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>WATCH of a key that is missing both at WATCH and at EXEC. Of five nodes, two are not replicas.</summary>
public sealed class MissingKeyWatchTests
{
    private const string Aborted = "+OK +QUEUED *-1", Committed = "+OK +QUEUED *1 :0";

    public static TheoryData<int> Sizes => [1, 3, 5];

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Exec_aborts_if_the_key_existed_in_between(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        string[] changes = ["SET k 1;DEL k", "RPUSH k 1;LPOP k", "SET k 1 PX 20", "SET k 1;FLUSHDB", "INCR k;MOVE k 1"];
        foreach (string change in changes)
        {
            Watch(cluster, nodes);
            foreach (string command in change.Split(';'))
                cluster[0].CallPipelined(command);
            cluster.Elapse(500);
            ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Aborted, change);
            Watch(cluster, nodes);
            ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Committed, change);
        }
    }

    [Theory]
    [MemberData(nameof(Sizes))]
    public void Other_keys_and_commands_without_effect_do_not_abort(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        cluster[0].Call("SET", "k", "1", "PX", "5").ShouldBe("+OK");
        cluster.WallMs += 10;
        Watch(cluster, nodes);
        cluster[0].CallPipelined("SET {k}2 1", "DEL {k}2", "DEL k", "LPOP k").ShouldBe("+OK :1 :0 $-1");
        cluster[0].CallPipelined("SELECT 1", "SET k 1", "DEL k", "SELECT 0").ShouldBe("+OK +OK :1 +OK");
        cluster.Elapse(1_000); // deletes the expired row
        ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Committed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_flush_without_the_key_does_not_abort(int nodes)
    {
        var cluster = new LoopCluster(nodes);
        cluster[0].CallPipelined("SET {k}2 1", "SELECT 1", "SET k 1", "DEL k", "SELECT 0");
        Watch(cluster, nodes);
        cluster[0].CallAndWait("FLUSHALL").ShouldBe("+OK");
        ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Committed);
    }

    [Theory]
    [InlineData(3, "k", Aborted)]
    [InlineData(5, "k", Aborted)]
    [InlineData(3, "{k}2", Committed)]
    public void Tombstone_collection_does_not_change_the_outcome(int nodes, string key, string expected)
    {
        var cluster = new LoopCluster(nodes, options: new NodeOptions { TombstoneAgeMs = 1_000 });
        Watch(cluster, nodes);
        cluster[0].CallPipelined($"SET {key} 1", $"DEL {key}").ShouldBe("+OK :1");
        cluster.Elapse(20_000);
        cluster.Events.Count(static each => each.Kind == NodeEventKind.TombstonesCollected).ShouldBe(3);
        ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == expected);
        Watch(cluster, nodes);
        ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Committed);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Exec_aborts_if_the_key_was_created_and_evicted(int nodes)
    {
        LoopCluster cluster = Caches.Open("allkeys-random", nodes);
        Watch(cluster, nodes);
        cluster[0].CallAndWait("SET", "k", Caches.Value).ShouldBe("+OK");
        cluster.Write("other", 3 * Caches.KeyCapacity);
        cluster[0].Call("EXISTS", "k").ShouldBe(":0");
        ExecEverywhere(cluster, nodes).ShouldAllBe(reply => reply == Aborted);
    }

    [Theory]
    [InlineData("DEL k")]
    [InlineData("FLUSHDB")]
    public void Exec_aborts_after_a_write_that_the_watching_node_missed(string removal)
    {
        var cluster = new LoopCluster(3, sloppy: false);
        Watch(cluster, nodes: 1);
        cluster.Kill(0);
        cluster.Elapse(3_000);
        cluster[1].Call("SET", "k", "1").ShouldBe("+OK");
        cluster[1].CallPipelined(removal).ShouldBeOneOf(":1", "+OK");
        cluster.RestartLinks(0);
        cluster.Elapse(3_000);
        ExecEverywhere(cluster, nodes: 1).ShouldBe([Aborted]);
    }

    [Theory]
    [InlineData("UNWATCH")]
    [InlineData("RESET")]
    [InlineData("MULTI;DISCARD")]
    [InlineData("MULTI;EXEC")]
    [InlineData("MULTI;NOSUCH;EXEC")]
    [InlineData("SET k 1;MULTI;EXEC")]
    public void The_node_forgets_a_watch_that_has_ended(string commands)
    {
        LoopNode client = new LoopCluster(1)[0];
        client.CallPipelined("SET live 1", "WATCH k live k");
        client.Node.WatchedWrites.Count.ShouldBe(1);
        client.CallPipelined(commands.Split(';'));
        client.Node.WatchedWrites.Count.ShouldBe(0);
    }

    [Fact]
    public void The_node_forgets_the_watch_of_a_client_that_leaves_during_exec()
    {
        LoopNode client = new LoopCluster(3)[0];
        client.CallPipelined("WATCH k", "MULTI", "INCR k");
        client.Send("EXEC").ShouldBeEmpty();
        client.Reconnect();
        client.Node.WatchedWrites.Count.ShouldBe(0);
    }

    private static void Watch(LoopCluster cluster, int nodes)
    {
        for (int node = 0; node < nodes; node++)
            cluster[node].Call("WATCH", "k").ShouldBe("+OK");
    }

    private static string[] ExecEverywhere(LoopCluster cluster, int nodes) =>
    [
        .. Enumerable.Range(0, nodes)
            .Select(node => $"{cluster[node].CallPipelined("MULTI", "EXISTS k")} {cluster[node].CallAndWait("EXEC")}"),
    ];
}
