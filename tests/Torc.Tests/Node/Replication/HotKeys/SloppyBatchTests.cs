namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// A GET behind a SET of a hot key is answered with the value of that SET. At QUORUM that requires a quorum of real
/// replicas, because the next read would not find a value that only one replica and a hint have.
/// </summary>
public sealed class SloppyBatchTests
{
    private readonly LoopCluster _cluster = HotCluster.Make();

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_quorum_read_is_not_answered_from_a_write_that_hints_acknowledged(bool isAtReplica)
    {
        LoopNode node = NodeWithOneReplicaLeft(isAtReplica);

        node.CallPipelined("SET k 1", "GET k", "SET k 2").ShouldMatch(@"^\+OK -UNAVAILABLE .* \+OK$");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_read_at_level_one_is_answered_from_such_a_write(bool isAtReplica)
    {
        LoopNode node = NodeWithOneReplicaLeft(isAtReplica);
        node.Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");

        node.CallPipelined("SET k 1", "GET k", "SET k 2").ShouldBe("+OK $1 1 +OK");
    }

    /// <summary>Cuts the links between the first replica and the other two.</summary>
    private LoopNode NodeWithOneReplicaLeft(bool isAtReplica)
    {
        ushort[] replicas = _cluster[0].ReplicasOf(HotCluster.Key);
        LoopNode node = isAtReplica ? _cluster.FirstReplica() : _cluster.NodeOf(isReplica: false);
        _cluster.MakeHot(node, "SET k 0");
        _cluster.Kill(replicas[1]);
        _cluster.Kill(replicas[2]);
        _cluster.Run();
        return node;
    }
}
