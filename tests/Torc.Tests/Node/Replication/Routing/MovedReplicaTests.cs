using Torc.Core.Maps;
using Torc.Core.Topology;

namespace Torc.Tests.Node.Replication.Routing;

public sealed class MovedReplicaTests
{
    /// <summary>
    /// The key's partition moves to another node during a BLPOP. The client's node learns that the move has ended
    /// before it hears that the new replica is in sync, so it briefly knows no usable replica.
    /// </summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_blocked_client_follows_the_only_replica_of_its_key(bool isAtFormerReplica)
    {
        var cluster = new LoopCluster(4, replicas: 1);
        int from = cluster[0].ReplicasOf("k")[0], partition = cluster[0].PartitionOf("k");
        int[] others = [.. Enumerable.Range(0, 4).Except([from])];
        int to = others[0], client = isAtFormerReplica ? from : others[1];
        cluster[client].Call("BLPOP", "k", "0").ShouldBeEmpty();
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(cluster[0].Node.View.Map!);
        draft.Moves[partition] = new ReplicaMove(MoveStage.Planned, [(ushort)to]);
        ClusterMap map = ChangeSteps.Begin(draft.ToMap(), [partition]);
        for (int node = 0; node < 4; node++)
            cluster[node].ControlTurn((control, outbox) => control.OnMapPersisted(map, cluster.Now, outbox));
        cluster.Elapse(5_000);
        cluster[client].Node.View.Map!.IsChanging.ShouldBeFalse();

        cluster[to].CallAndWait("RPUSH", "k", "job").ShouldBe(":1");
        cluster.Elapse(100);

        cluster[client].TakeOutput().ShouldBe("*2 $1 k $3 job");
    }
}
