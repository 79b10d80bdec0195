using Torc.Node;
using Torc.Tests.Node.Feeds;

namespace Torc.Tests.Node.Replication.TombstoneGc;

/// <summary>A watermark that leaves out a node does not summarize the keys that the node has written.</summary>
public sealed class LeftOutWriteTests
{
    private const int Absent = 2;

    private readonly LoopCluster _cluster = new(
        3, partitions: 4, shards: 1, dataCenters: 3, replicas: 1, storage: Churn.OnDisk,
        options: new() { AbsenceMs = 2_000, LeaveOutBytesMin = 20_000, TombstonesPerRound = 32 });

    [Theory]
    [InlineData("SET k 1000", "$4 1002")]
    [InlineData("INCRBY k 1000", "$4 1102")]
    public void A_counter_merges_with_the_write_of_a_node_that_was_left_out(string write, string expected)
    {
        WriteLocally(0, "INCRBY k 100").ShouldBe(":100");
        WriteWhileAbsent(write);
        WriteLocally(0, "INCR k").ShouldBe(":101");
        AgreeOnWatermark();
        WriteLocally(0, "INCR k").ShouldBe(":102");

        Return();

        _cluster.Await("GET k", node: 1).ShouldBe(expected);
    }

    [Fact]
    public void The_sibling_of_a_node_that_was_left_out_stays()
    {
        _cluster.Await("TORC.CLUSTER POLICY 0 siblings").ShouldBe("+OK");
        _cluster.Await("TORC.PUT k first").ShouldBe(":1");
        WriteWhileAbsent("TORC.PUT k absent");
        Replace("second");
        AgreeOnWatermark();
        Replace("third");

        Return();

        string[] reply = _cluster.Await("TORC.GET k", node: 1).Split(' ');
        reply.Intersect(["first", "absent", "second", "third"]).ShouldBe(["absent", "third"], ignoreOrder: true);
    }

    private void Replace(string value)
    {
        string context = _cluster.Await("TORC.GET k").Split(' ').MaxBy(static word => word.Length)!;
        _cluster.Await($"TORC.PUT k {value} CONTEXT {context}").ShouldBe(":1");
    }

    private string WriteLocally(int node, string command)
    {
        _cluster.Await("TORC.CONSISTENCY WRITE LOCAL_ONE", node).ShouldBe("+OK");
        string reply = _cluster.Await(command, node);
        _cluster[node].Reconnect();
        return reply;
    }

    /// <summary>Cuts off the absent node, lets it acknowledge a write, and restarts node 0.</summary>
    private void WriteWhileAbsent(string command)
    {
        _cluster.Elapse(500);
        _cluster.Kill(Absent);
        WriteLocally(Absent, command).ShouldNotStartWith("-");
        _cluster.Restart(0);
        _cluster.Kill(Absent);
        _cluster.Elapse(5_000);
    }

    private void AgreeOnWatermark()
    {
        _cluster.Await("SELECT 1").ShouldBe("+OK"); // a database with siblings refuses TTLs
        Churn.Run(_cluster, seconds: 25);
        _cluster.Await("SELECT 0").ShouldBe("+OK");
        _cluster.CountEvents(NodeEventKind.FloorRaised).ShouldBePositive();
    }

    private void Return()
    {
        _cluster.RestartLinks(Absent);
        _cluster.Elapse(15_000);
    }
}
