namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>Tests that a read-modify-write needs a majority, even if its write level does not.</summary>
public sealed class MinorityUpdateTests
{
    [Theory]
    [InlineData("ONE", 1)]
    [InlineData("TWO", 2)]
    public void A_last_writer_in_a_minority_does_not_acknowledge_an_update_of_its_stale_row(string level, int minority)
    {
        var cluster = new LoopCluster(5, replicas: 5);
        ushort[] replicas = cluster[0].ReplicasOf("key");
        LoopNode stale = cluster[replicas[0]];
        stale.Call("TORC.CONSISTENCY", "WRITE", level).ShouldBe("+OK");
        stale.Call("INCR", "key").ShouldBe(":1");
        foreach (ushort inside in replicas[..minority])
        {
            foreach (ushort outside in replicas[minority..])
            {
                cluster.Cut(inside, outside);
                cluster.Cut(outside, inside);
            }
        }
        cluster[replicas[^1]].CallAndWait("INCR", "key").ShouldBe(":2");

        string reply = stale.Call("INCR", "key");
        cluster.Elapse(10_000);

        (reply + stale.TakeOutput()).ShouldStartWith("-");
    }
}
