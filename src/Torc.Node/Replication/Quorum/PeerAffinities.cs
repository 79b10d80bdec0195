using Torc.Core.Maps;
using Torc.Node.Cluster.Control;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// Grades the peers by how much of this node's traffic the cluster map sends their way. A read asks the peer with the
/// higher grade, because its message is more likely to share a socket call with others.
/// </summary>
/// <remarks>
/// Two nodes exchange messages for each partition of which one is the first replica and the other is a replica, so both
/// nodes compute the same count. The grades are coarse, so that peers with about the same traffic share the reads
/// evenly.
/// <para>
/// In a cluster with fewer than twice as many nodes as replicas, all grades are equal. Its nodes have few peers anyway,
/// and a small change of weight would shift most reads from one node to another.
/// </para>
/// </remarks>
internal sealed class PeerAffinities
{
    public const int GradeMax = 4;

    private ClusterMap? _map;
    private int[] _grades = []; // indexed like the map's list of nodes

    /// <summary>Returns a peer's grade, from 0 to <see cref="GradeMax"/> for the busiest link.</summary>
    public int GradeOf(ClusterMap map, ushort self, ushort peer)
    {
        if (map != _map)
        {
            _grades = Grade(map, self);
            _map = map;
        }
        return map.IndexOf(peer) is >= 0 and int index ? _grades[index] : 0;
    }

    /// <summary>
    /// Returns a peer's rank; the lowest rank is asked first. The top byte is the inverted grade, and the rest is a
    /// hash that breaks ties.
    /// </summary>
    public ulong RankOf(ClusterView view, ushort peer, ulong tieBreakSeed) =>
        ((ulong)(GradeMax - GradeOf(view.Map!, view.Self, peer)) << 56) | (StableHash.Combine(tieBreakSeed, peer) >> 8);

    private static int[] Grade(ClusterMap map, ushort self)
    {
        var shared = new int[map.Nodes.Count];
        if (map.Nodes.Count < 2 * map.ReplicasPerPartition)
            return shared;
        for (int partition = 0; partition < map.PartitionCount; partition++)
        {
            ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
            if (!replicas.Contains(self))
                continue;
            foreach (ushort peer in replicas[0] == self ? replicas[1..] : replicas[..1])
                shared[map.IndexOf(peer)]++;
        }
        int most = Math.Max(shared.Max(), 1);
        return Array.ConvertAll(shared, count => (count * GradeMax + most / 2) / most);
    }
}
