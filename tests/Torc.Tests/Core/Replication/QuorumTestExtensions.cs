using Torc.Core.Replication;

namespace Torc.Tests.Core.Replication;

/// <summary>
/// Starts a quorum read or write with the rule that most consistency levels use: any N of the replicas.
/// </summary>
internal static class QuorumTestExtensions
{
    public static void Begin(this QuorumWrite write, int replicas, int required) =>
        write.Begin(replicas, QuorumRule.Of(ReplicaSet.FirstN(replicas), required));

    public static void Begin(this QuorumRead read, int replicas, int required, int localIndex = -1) =>
        read.Begin(replicas, QuorumRule.Of(ReplicaSet.FirstN(replicas), required), localIndex);
}
