using Torc.Core.Maps;

namespace Torc.Platform.Data;

/// <summary>
/// Checks that <c>--first-nodes</c>, the list of nodes that create a cluster, is compatible with a data directory. A
/// member's stored map identifies its cluster, and addresses can change, so the list may differ from the original. A
/// list that cannot describe that cluster is refused, because the operator evidently expects the node to be in a
/// different cluster.
/// </summary>
internal static class ClusterMembershipCheck
{
    private const string Unchanged = "Nothing was changed.";

    /// <summary>Returns why the node must not start and what to do about it, or null if it may start.</summary>
    /// <param name="path">The path of the data directory.</param>
    /// <param name="found">The identity stored in the directory.</param>
    /// <param name="configured">
    /// The configured first nodes, as comma-separated peer addresses. This is only the node's own address if none are
    /// configured, and empty if the node is to join an existing cluster.
    /// </param>
    internal static string? FindProblem(string path, Identity found, string configured)
    {
        if (found.FirstNodes == configured)
            return null;
        int count = Count(configured);
        if (found.Map.IsEmpty)
            return count != 1 || Count(found.FirstNodes) == 1 ? null : NotFormed(path, found.FirstNodes);
        if (!ClusterMap.TryDecode(found.Map.Span, out ClusterMap? map))
            return null; // The code that loads the map reports this error.
        int members = map.Nodes.Count + map.Removed.Count;
        return count <= Math.Max(members, 1) ? null
            : $"{path} belongs to another cluster: its member count never exceeded {members}, but "
                + $"--first-nodes lists {count}. {Unchanged} "
            + "To keep this data, start without --first-nodes and add the other nodes with --seeds and torc join. To "
            + "create a new cluster from the listed nodes, use an empty --data directory.";
    }

    /// <summary>
    /// The error for a node that restarts without its peers' addresses. It would form a cluster alone, while the others
    /// wait for it or already list it in their map.
    /// </summary>
    private static string NotFormed(string path, string storedFirstNodes) => storedFirstNodes.Length > 0
        ? $"{path} belongs to a node that is forming a cluster with the first nodes {storedFirstNodes}, but --first-nodes is not "
            + $"set. {Unchanged} Start with --first-nodes, or use another --data directory."
        : $"{path} belongs to a node that is waiting to join a cluster, but --seeds is not set. {Unchanged} Start with "
            + "--seeds, or use another --data directory.";

    private static int Count(string addresses) => addresses.Length == 0 ? 0 : addresses.Count(static letter => letter == ',') + 1;
}
