using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Notifications;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.Keys;

/// <summary>Tests SWAPDB on three nodes, each with its own client.</summary>
public sealed class SwapTests
{
    private readonly TestHost _host = new();
    private readonly LoopCluster _cluster;
    private int _swaps;

    public SwapTests() => _cluster = new LoopCluster(3, nodeHost: _host);

    [Fact]
    public void All_nodes_see_the_swapped_databases_once_SWAPDB_has_replied()
    {
        for (int key = 0; key < 20; key++)
            _cluster[key % 3].Call("SET", $"k{key}", "of 0").ShouldBe("+OK");
        _cluster[1].CallPipelined("SELECT 5", "SET k1 of-5", "SET only 5").ShouldBe("+OK +OK +OK");
        Swap(0, "0", "5");
        _cluster[0].Call("DBSIZE").ShouldBe(":2");
        _cluster[0].Call("GET", "k1").ShouldBe("$4 of-5");
        _cluster[1].Call("DBSIZE").ShouldBe(":20", "this client has selected database 5");
        _cluster[1].Call("GET", "k1").ShouldBe("$4 of 0");
        _cluster[2].Call("KEYS", "only").ShouldBe("*1 $4 only");
        _cluster[2].Call("INFO", "keyspace").ShouldContain("db0:keys=2,");
        _cluster[2].Call("INFO", "keyspace").ShouldContain("db5:keys=20,");
        _cluster[2].Call("INFO", "keysizes").ShouldEndWith("db5_distrib_strings_sizes:4=20");
        _cluster[2].CallPipelined("COPY only there DB 5", "MOVE only 5", "FLUSHDB", "DBSIZE").ShouldBe(":1 :1 +OK :0");
        _cluster[1].CallPipelined("DBSIZE", "GET there", "GET only").ShouldBe(":22 $1 5 $1 5");
        Swap(1, "5", "0");
        _cluster[0].Call("DBSIZE").ShouldBe(":22");
    }

    [Fact]
    public void Commands_pipelined_after_SWAPDB_see_the_swapped_databases()
    {
        _cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        Swap(0, () => _cluster[0].CallPipelined("SWAPDB 0 1", "GET k", "SELECT 1", "GET k")).ShouldBe("+OK $-1 +OK $1 v");
    }

    [Theory]
    [InlineData("x", "*-1")]
    [InlineData("neither", "*1 +PONG")]
    public void SWAPDB_invalidates_a_watched_key_only_if_it_exists_in_either_database(string watched, string reply)
    {
        _cluster[1].CallPipelined("SELECT 1", "SET x 30").ShouldBe("+OK +OK");
        _cluster[0].Call("WATCH", watched).ShouldBe("+OK");
        Swap(2, "0", "1");
        _cluster[0].CallPipelined("MULTI", "PING", "EXEC").ShouldBe("+OK +QUEUED " + reply);
    }

    [Fact]
    public void SWAPDB_works_inside_MULTI()
    {
        _cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        Swap(0, () => _cluster[0].CallPipelined("MULTI", "GET k", "SWAPDB 0 1", "GET k", "EXEC")).ShouldBe("+OK +QUEUED +QUEUED +QUEUED *3 $1 v +OK $-1");
    }

    [Fact]
    public void Blocked_clients_are_served_from_the_database_that_was_swapped_in()
    {
        _cluster[0].CallPipelined("SELECT 9", "RPUSH k hello", "XADD s 5-1 f v").ShouldBe("+OK :1 $3 5-1");
        _cluster[1].Call("BRPOP", "other", "k", "0").ShouldBeEmpty();
        _cluster[2].Call("XREAD", "BLOCK", "0", "STREAMS", "s", "$").ShouldBeEmpty();
        Swap(0, "9", "0");
        _cluster.Elapse(300);
        _cluster[1].TakeOutput().ShouldBe("*2 $1 k $5 hello");
        _cluster[2].TakeOutput().ShouldContain("5-1");
    }

    [Fact]
    public void Notifications_and_settings_stay_with_the_database_number()
    {
        var cluster = new LoopCluster(
            3, nodeHost: _host,
            options: new Torc.Node.NodeOptions { KeyEvents = KeyEventKinds.KeyspaceChannel | KeyEventKinds.String });
        ClusterMap swapped = Torc.Core.Topology.ChangeSteps.SwapKeyspaces(cluster[0].Node.View.Map!, 0, 3);
        swapped.KeyspaceOf(0).ShouldBe(cluster[0].Node.View.Map!.KeyspaceOf(0));
        cluster[1].Call("SUBSCRIBE", "__keyspace@0__:k").ShouldContain(":1");
        Swap(cluster, 0, () => cluster[0].Call("SWAPDB", "0", "3")).ShouldBe("+OK");
        cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        cluster.Run();
        cluster[1].TakeOutput().ShouldBe("*3 $7 message $16 __keyspace@0__:k $3 set");
    }

    [Theory]
    [InlineData("SWAPDB a 1", "-ERR invalid first DB index")]
    [InlineData("SWAPDB 1 b", "-ERR invalid second DB index")]
    [InlineData("SWAPDB 1 16", "-ERR DB index is out of range")]
    [InlineData("SWAPDB 1 1", "+OK")]
    public void An_invalid_or_trivial_swap_requests_no_change_of_the_cluster_map(string command, string reply)
    {
        _cluster[0].CallPipelined(command).ShouldBe(reply);
        _host.RequestedChanges.ShouldBeEmpty();
    }

    [Fact]
    public void SWAPDB_times_out_without_a_majority_of_the_voters()
    {
        _cluster[0].Call("SET", "k", "v").ShouldBe("+OK");
        _cluster.Kill(1);
        _cluster.Kill(2);
        Swap(0, () => _cluster[0].Call("SWAPDB", "0", "1")).ShouldStartWith("-TIMEOUT the database numbers may");
    }

    private void Swap(int node, string one, string other) => Swap(node, () => _cluster[node].Call("SWAPDB", one, other)).ShouldBe("+OK");

    private string Swap(int node, Func<string> send) => Swap(_cluster, node, send);

    /// <summary>
    /// Sends the commands, submits the requested swap to the node's control plane as the real server would, and returns
    /// the replies.
    /// </summary>
    private string Swap(LoopCluster cluster, int node, Func<string> send)
    {
        string reply = send();
        OperatorRequest request = _host.RequestedChanges[_swaps++];
        cluster[node].ControlTurn((control, outbox) => control.Submit(new ClusterRequest(_swaps, request), cluster.Now, outbox));
        for (int waits = 0; waits < 300 && !cluster[node].IsIdle; waits++)
            cluster.Elapse(50);
        return $"{reply} {cluster[node].TakeOutput()}".Trim();
    }
}
