namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>
/// Stale node 0 learns from a digest that node 1 has a newer value, and requests the full row. Node 1 is briefly marked
/// as down before the row arrives. Node 0 must not count it toward the quorum yet ignore its row.
/// </summary>
public sealed class LateRowTests
{
    [Theory]
    [InlineData("GET k", "$5 newer")]
    [InlineData("APPEND k !", ":6")]
    public void A_late_row_is_merged_if_its_replica_counts_toward_the_quorum(string command, string reply)
    {
        var cluster = new LoopCluster(3);
        string key = Enumerable.Range(0, 100).Select(static number => $"k{number}").First(key => cluster[0].ReplicasOf(key)[0] == 0);
        cluster[1].Call("SET", key, "old").ShouldBe("+OK");
        cluster.Cut(1, 0);
        cluster.Cut(2, 0);
        cluster[1].Call("SET", key, "newer").ShouldBe("+OK");
        cluster.DropFrames(1, 0);
        cluster[0].Send([.. command.Split(' ').Select(word => word == "k" ? key : word)]).ShouldBe("");
        cluster.Elapse(100); // both peers are asked for their digests
        cluster.Heal(1, 0);
        while (cluster.Deliver(1, 0))
        {
        }

        cluster[0].LinkDown(1); // as after a heartbeat timeout, so messages in flight still arrive
        cluster[0].LinkUp(1);
        cluster.Elapse(500);

        cluster[0].TakeOutput().ShouldBe(reply);
    }
}
