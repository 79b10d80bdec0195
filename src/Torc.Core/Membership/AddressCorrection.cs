using Torc.Core.Changes;
using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>
/// What a member does whose address is not the one that the cluster map has, as after a move to another host or from a backup. The map names members by id
/// and birth, so the others take it wherever it comes from; but they dial it where the map says. So it dials them, and has the voters decide a map that says where it is.
/// </summary>
/// <remarks>
/// A copy of a whole cluster may be started elsewhere while the original runs. Its nodes must not find the original by the map that they have in common: then two nodes
/// would claim each id. So a node that moved and was told nobody whom the map knows looks for the others only where it was told, and the first map that the copy decides
/// forgets where the others were.
/// </remarks>
public static class AddressCorrection
{
    /// <summary>Peers do not find this member where the map says.</summary>
    public static bool HasMoved(ClusterMap map, NodeInfo self) => map.NodeOf(self.Id) is { } listed && listed.PeerAddress != self.PeerAddress;

    /// <summary>The others are not where the map says either, as far as this node was told.</summary>
    public static bool HaveAllMoved(ClusterMap map, NodeInfo self, FormationSettings told)
    {
        if (!HasMoved(map, self))
            return false;
        string[] others = [.. Others(self, told)];
        bool isNews = !others.All(address => told.Founders?.Contains(address) == true); // the list as it always was says nothing of where the others are now
        return others.Length > 0 && isNews && !map.Nodes.Any(node => node.Id != self.Id && others.Contains(node.PeerAddress));
    }

    /// <summary>The map that says where this member is, to be decided by the voters; null when the present one does, or knows the node under another birth.</summary>
    /// <param name="map">The present one.</param>
    /// <param name="self">The member as it is.</param>
    /// <param name="told">What it was started with.</param>
    /// <param name="addressOf">Where a member is that this one is linked with; null of others.</param>
    public static ClusterMap? Correct(ClusterMap map, NodeInfo self, FormationSettings told, Func<ushort, string?> addressOf)
    {
        if (map.NodeOf(self.Id) is not { } listed || listed.Birth != self.Birth || listed.IsReachedAs(self))
            return null;
        // A member that is heard from where the map has it shows that this is no copy: names were changed one by one.
        bool haveAllMoved = HaveAllMoved(map, self, told) && !map.Nodes.Any(node => node.Id != self.Id && node.PeerAddress.Length > 0 && addressOf(node.Id) == node.PeerAddress);
        return ChangeSteps.Move(map, self, haveAllMoved ? [.. map.Nodes.Select(static node => node.Id)] : []);
    }

    /// <summary>
    /// This node in a map; null when it is no member there. One that has no id yet is found by its birth, or by its address when the node that was there lost its data.
    /// </summary>
    public static NodeInfo? Find(ClusterMap map, NodeInfo self)
    {
        NodeInfo? listed = self.Id != NodeInfo.NoId
            ? map.NodeOf(self.Id)
            : map.Nodes.FirstOrDefault(node => node.Birth == self.Birth)
                ?? map.Nodes.FirstOrDefault(node => node.PeerAddress == self.PeerAddress);
        return listed is null || map.IsLost(listed.Id) || map.Failovers.HasLost(self.Birth) ? null : listed;
    }

    /// <summary>
    /// Whether another data directory has had this node's place since the present map, as when a disk is replaced and then put back. That one alone may have what the cluster acknowledged meanwhile.
    /// </summary>
    public static bool HadSuccessor(ClusterMap present, ClusterMap newer, NodeInfo self) =>
        present.NodeOf(self.Id)?.Birth == self.Birth && newer.NodeOf(self.Id) is { } listed && listed.Birth != self.Birth;

    /// <summary>Where this node was told that others are.</summary>
    public static IEnumerable<string> Others(NodeInfo self, FormationSettings told) =>
        told.Seeds.Concat(told.FirstNodes).Where(address => address != self.PeerAddress).Distinct(StringComparer.Ordinal);
}
