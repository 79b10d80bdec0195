using Torc.Core.Replication;

namespace Torc.Core.Repair;

/// <summary>
/// Decides when a replica that may have lost acknowledged writes is in sync again. An acknowledged write is stored on a
/// quorum of in-sync replicas, which may have included this replica. The replica must therefore pull either from more
/// in-sync peers than a quorum can leave out, or from all peers.
/// Requiring a quorum of peers would be too strict for an even replication factor: with two replicas, a permanently
/// lost replica could never be replaced.
/// </summary>
public static class CompletionRule
{
    /// <summary>
    /// Whether the replica has pulled from enough in-sync peers in its data center that every local quorum includes at
    /// least one of those peers.
    /// </summary>
    /// <param name="localReplicas">The number of the partition's replicas in the data center.</param>
    /// <param name="localInSync">The number of in-sync peers in the data center that the replica pulled from.</param>
    public static bool MeetsLocalQuorums(int localReplicas, int localInSync) =>
        localReplicas == 0 || localInSync > Levels.LeftOutByQuorum(localReplicas);

    /// <summary>
    /// Whether the replica has every write that a quorum of its data center has acknowledged, and so may count toward
    /// the local levels. Having pulled from all others there is not enough, unlike in <see cref="IsInSync"/>: a write
    /// that they have lost too may still exist in another data center.
    /// </summary>
    /// <param name="localReplicas">The replicas in the data center, including this one.</param>
    /// <param name="localInSync">The number of local peers pulled from that were in sync, at least locally.</param>
    public static bool IsLocallyInSync(int localReplicas, int localInSync) => localInSync > Levels.LeftOutByQuorum(localReplicas);

    /// <summary>
    /// Whether an in-sync replica that stays in a shrinking replica set has pulled from enough in-sync peers that every
    /// quorum of the old set includes either the replica or one of those peers.
    /// </summary>
    /// <param name="replicas">The size of the replica set, or the number of its replicas in one data center.</param>
    /// <param name="inSync">The number of in-sync peers that the replica pulled from.</param>
    public static bool HasCaughtUp(int replicas, int inSync) => inSync >= Levels.LeftOutByQuorum(replicas);

    /// <summary>
    /// Whether a replica that was only left out of GC watermarks is in sync again. It still has every write that it
    /// acknowledged, and merely has to drop what the others have deleted, for which one in-sync peer is enough. That
    /// peer needs the highest watermark, because the replica may already have dropped tombstones below it.
    /// </summary>
    /// <param name="missedWatermark">The highest watermark seen, or 0 if the replica may have lost data.</param>
    /// <param name="pulledWatermark">The highest watermark of the in-sync peers that it has pulled from.</param>
    public static bool HasRejoined(ulong missedWatermark, ulong pulledWatermark) =>
        missedWatermark > 0 && pulledWatermark >= missedWatermark;

    /// <param name="replicas">The size of the partition's replica set, which determines the quorum size.</param>
    /// <param name="others">
    /// The number of replicas that can be pulled from. This excludes the pulling replica, unless the partition is
    /// moving to it and it is not in the set yet.
    /// </param>
    /// <param name="finished">The peers with which a repair exchange has finished.</param>
    /// <param name="inSyncAtStart">The peers that were in sync when their exchange began.</param>
    public static bool IsInSync(int replicas, int others, ReplicaSet finished, ReplicaSet inSyncAtStart)
    {
        int inSync = finished.And(inSyncAtStart).Count;
        return finished.Count >= others || inSync > Levels.LeftOutByQuorum(replicas);
    }
}
