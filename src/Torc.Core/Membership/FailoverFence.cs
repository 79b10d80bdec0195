using Torc.Core.Maps;

namespace Torc.Core.Membership;

/// <summary>
/// Decides what a peer's map means for this node when the two have different <see cref="FailoverHistory"/> values.
/// Epochs are ignored, because each side of a network partition may have decided any number of maps. A node's birth is
/// the random ID of its data directory.
/// </summary>
public static class FailoverFence
{
    /// <summary>
    /// Whether a failover has left this node out. If both maps have a failover that the other lacks, this node yields
    /// only to a sender that has survived both. Otherwise two sides could fence each other, and nobody would serve.
    /// </summary>
    public static bool DeclaresLost(ClusterMap own, ClusterMap theirs, NodeInfo self, NodeInfo sender)
    {
        if (own.ClusterId != theirs.ClusterId || own.Failovers.Includes(theirs.Failovers))
            return false;
        if (theirs.HasMember(self.Id, self.Birth) || own.IsFenced(sender.Id))
            return false;
        return theirs.Failovers.Includes(own.Failovers)
            || (own.HasMember(sender.Id, sender.Birth) && theirs.HasMember(sender.Id, sender.Birth));
    }

    /// <summary>Whether this node and the sender have fenced each other, so that both sides accept writes.</summary>
    public static bool IsSplitBrain(ClusterMap own, ClusterMap theirs, ushort self, ushort sender) =>
        own.ClusterId == theirs.ClusterId && own.Failovers.Id != theirs.Failovers.Id
        && own.IsFenced(sender) && theirs.IsFenced(self);

    /// <summary>
    /// The map that a lost node saves, so that it stays fenced after a restart. It adds the node if necessary, because
    /// the survivors' map lacks a node that joined the lost side during the network partition, or that returns after
    /// the failback.
    /// </summary>
    public static ClusterMap MapToSave(ClusterMap theirs, NodeInfo self)
    {
        if (theirs.Failovers.HasLost(self.Birth))
            return theirs;
        ClusterMapDraft draft = ClusterMapDraft.SuccessorOf(theirs);
        draft.Epoch = theirs.Epoch;
        draft.Failovers = theirs.Failovers.WithLostNode(new LostNode(self.Id, self.Birth, self.PeerAddress));
        return draft.ToMap();
    }
}
