using Torc.Core.Maps;

namespace Torc.Node.Cluster.Links;

/// <summary>
/// Numbers the links to nodes that are not members: nodes that want to join, and removed nodes that have not learned of
/// their removal.
/// </summary>
/// <remarks>
/// A guest number takes the place of a node ID, so frames for guests use the same code as other frames. No member has
/// an ID in this range. Guests receive cluster maps and answers to their join requests, and all their other messages
/// are ignored.
/// </remarks>
public static class GuestLinks
{
    public const int Max = 64;
    public const ushort First = ClusterMap.NodeIdMax + 1;

    public static bool IsGuest(ushort node) => node >= First;

    /// <summary>
    /// Returns the node's index in per-node arrays. Guests come first, so that the arrays of a small cluster stay
    /// small.
    /// </summary>
    public static int IndexOf(ushort node) => node >= First ? node - First : node + Max;
}
