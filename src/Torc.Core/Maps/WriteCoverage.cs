using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>
/// Decides whether some nodes alone could have acknowledged a write, either at QUORUM or at the write level of any
/// database. If they could not, every such write is also on one of the other nodes.
/// </summary>
/// <remarks>
/// With sloppy quorums, a hint on a node that is not a replica can stand in for a replica. A node stores at most one
/// hint per write, which counts only in its own data center. The coordinator of a write is a replica and stores the
/// write itself, so a write can be missed only if its coordinator is missing.
/// </remarks>
public static class WriteCoverage
{
    /// <param name="map">The cluster map under which the writes were made.</param>
    /// <param name="partition">The partition of the writes.</param>
    /// <param name="missing">The replicas whose data is unavailable.</param>
    /// <param name="withMissingHints">The nodes whose hints are unavailable.</param>
    public static bool MayMissWrites(
        ClusterMap map, int partition, ReplicaSet missing, IEnumerable<NodeInfo> withMissingHints)
    {
        ushort[] replicas = map.ReplicasOf(partition).ToArray();
        // While a partition moves, the coordinator may be a node of the new set.
        ushort[] coordinators = [.. replicas.Where((_, index) => missing.Contains(index) || map.IsMoving(partition))];
        ReplicaSet acknowledging = map.Keyspaces.Any(static keyspace => keyspace.MayHaveSloppyWrites)
            ? WithHinted(missing, map, replicas, withMissingHints)
            : missing;
        // The clients of an active-active database write locally even if its default level has been raised.
        return map.Keyspaces.Select(static keyspace => keyspace.Write).Append(ConsistencyLevel.Quorum)
            .Append(map.HasActiveActive ? ConsistencyLevel.LocalQuorum : ConsistencyLevel.Quorum).Distinct()
            .Any(level => coordinators.Any(node => LevelRules.Of(map, level, partition, node).IsMetBy(acknowledging)));
    }

    /// <summary>Adds the replicas for which a missing hint could have stood in.</summary>
    private static ReplicaSet WithHinted(
        ReplicaSet missing, ClusterMap map, ushort[] replicas, IEnumerable<NodeInfo> withMissingHints)
    {
        foreach (NodeInfo fallback in withMissingHints.Where(node => !replicas.Contains(node.Id)))
        {
            foreach (int replica in ReplicaSet.FirstN(replicas.Length).Except(missing))
            {
                if (map.NodeOf(replicas[replica])!.DataCenter != fallback.DataCenter)
                    continue;
                missing = missing.With(replica);
                break;
            }
        }
        return missing;
    }
}
