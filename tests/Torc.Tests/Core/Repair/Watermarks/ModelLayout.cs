using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>
/// The nodes of a <see cref="WatermarkModel"/>, as a cluster map with one partition and one database.
/// </summary>
internal static class ModelLayout
{
    /// <param name="layout">
    /// One letter for each node, which names its site. The replicas come first, then a plus sign and the nodes that
    /// can only hold hints. For example, "aab+a" has three replicas in two sites, and a fourth node in the first site.
    /// </param>
    /// <param name="level">The database's write level. Its quorums are sloppy.</param>
    public static ClusterMap Parse(string layout, ConsistencyLevel level)
    {
        int replicas = layout.Split('+')[0].Length;
        NodeInfo[] nodes = [.. layout.Replace("+", "").Select((site, id) => SampleCluster.Node(id, 1, $"{site}"))];
        KeyspaceSettings database = new(0, ConsistencyLevel.Quorum, level);
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(Planner.Create(nodes, 1, replicas, [database], out _));
        draft.Replicas[0] = [.. Enumerable.Range(0, replicas).Select(id => (ushort)id)];
        return draft.ToMap();
    }

    /// <summary>Returns the same map with strict quorums.</summary>
    public static ClusterMap WithoutSloppyQuorums(ClusterMap map)
    {
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(map);
        draft.Keyspaces = [map.Keyspaces[0] with { Sloppy = false }];
        return draft.ToMap();
    }
}
