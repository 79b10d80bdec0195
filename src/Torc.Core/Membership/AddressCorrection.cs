using Torc.Core.Maps;
using Torc.Core.Topology;

namespace Torc.Core.Membership;

/// <summary>
/// Handles a member whose address differs from the cluster map, for example after a move to another host or a restore.
/// Peers recognize it by node ID and birth (data directory ID) from any address, but they dial the address in the map.
/// The member therefore dials them, and proposes a map with its new address.
/// </summary>
/// <remarks>
/// A clone of an entire cluster may be started while the original is running. Its nodes must not contact the original
/// through their common map, because two nodes would then claim each ID. So if a moved node is configured only with
/// addresses that the map does not know, it dials only those, and the clone's first new map clears the other members'
/// old addresses.
/// </remarks>
public static class AddressCorrection
{
    /// <summary>Whether this member's peer address differs from the one in the map.</summary>
    public static bool HasMoved(ClusterMap map, NodeInfo self) => map.NodeOf(self.Id) is { } listed && listed.PeerAddress != self.PeerAddress;

    /// <summary>Whether this node's settings suggest that all other members have moved too.</summary>
    public static bool HaveAllMoved(ClusterMap map, NodeInfo self, FormationSettings settings)
    {
        if (!HasMoved(map, self))
            return false;
        string[] others = [.. ConfiguredPeers(self, settings)];
        // The addresses that the initial members had when the cluster formed say nothing about where they are now.
        bool hasNewAddress = !others.All(address => settings.OriginalFirstNodes?.Contains(address) == true);
        return others.Length > 0 && hasNewAddress && !map.Nodes.Any(node => node.Id != self.Id && others.Contains(node.PeerAddress));
    }

    /// <summary>
    /// Returns a map with this member's addresses, to be proposed to the voters. Returns null if the map is already
    /// correct, or lists the node with another birth.
    /// </summary>
    /// <param name="map">The current map.</param>
    /// <param name="self">This node, with its actual addresses.</param>
    /// <param name="settings">The settings that this node was started with.</param>
    /// <param name="addressOf">Returns the address of a connected member, or null if it is not connected.</param>
    public static ClusterMap? Correct(ClusterMap map, NodeInfo self, FormationSettings settings, Func<ushort, string?> addressOf)
    {
        if (map.NodeOf(self.Id) is not { } listed || listed.Birth != self.Birth || listed.HasSameAddresses(self))
            return null;
        // A member that is connected at its listed address proves that this is not a clone, and that the addresses were
        // changed one by one.
        bool haveAllMoved = HaveAllMoved(map, self, settings) && !map.Nodes.Any(node =>
            node.Id != self.Id && node.PeerAddress.Length > 0 && addressOf(node.Id) == node.PeerAddress);
        return ChangeSteps.UpdateAddresses(map, self, haveAllMoved ? [.. map.Nodes.Select(static node => node.Id)] : []);
    }

    /// <summary>
    /// Returns this node's entry in a map, or null if it is not a member. A node without an ID is matched by its birth,
    /// or by its address if it was wiped.
    /// </summary>
    public static NodeInfo? FindOwnEntry(ClusterMap map, NodeInfo self)
    {
        NodeInfo? listed = self.Id != NodeInfo.NoId
            ? map.NodeOf(self.Id)
            : map.Nodes.FirstOrDefault(node => node.Birth == self.Birth)
                ?? map.Nodes.FirstOrDefault(node => node.PeerAddress == self.PeerAddress);
        return listed is null || map.IsLost(listed.Id) || map.Failovers.HasLost(self.Birth) ? null : listed;
    }

    /// <summary>
    /// Whether another data directory has served as this node since the current map, as when a disk is replaced and
    /// later put back. This node then lacks the writes that were acknowledged in between.
    /// </summary>
    public static bool WasDiskReplaced(ClusterMap current, ClusterMap newer, NodeInfo self) =>
        current.NodeOf(self.Id)?.Birth == self.Birth && newer.NodeOf(self.Id) is { } listed && listed.Birth != self.Birth;

    /// <summary>The configured addresses of other nodes.</summary>
    public static IEnumerable<string> ConfiguredPeers(NodeInfo self, FormationSettings settings) =>
        settings.Seeds.Concat(settings.FirstNodes).Where(address => address != self.PeerAddress).Distinct(StringComparer.Ordinal);
}
