using Torc.Core.Replication;

namespace Torc.Core.Repair;

/// <summary>
/// When a replica that may lack acknowledged writes counts again. An acknowledged write is on a quorum of complete replicas, and this one may have been among them. So
/// it must have pulled from more complete others than a quorum leaves out, or from all others. A quorum of others would be more than is needed when the number of
/// replicas is even: of two replicas, one that is gone for ever could never be replaced.
/// </summary>
public static class CompletionRule
{
    /// <summary>Whether so many complete ones of this replica's data centre were pulled from that each quorum there, its own vote aside, has one of them.</summary>
    /// <param name="near">Replicas of the set in the data centre.</param>
    /// <param name="nearComplete">Those pulled from that were complete.</param>
    public static bool MeetsLocalQuorums(int near, int nearComplete) =>
        near == 0 || nearComplete > Levels.LeftOutByQuorum(near);

    /// <summary>
    /// Whether the replica has every write that a quorum of its data center has acknowledged, and so may count toward
    /// the local levels. Having pulled from all others there is not enough, unlike in <see cref="IsComplete"/>: a write
    /// that they have lost too may still exist in another data center.
    /// </summary>
    /// <param name="near">The replicas in the data center, including this one.</param>
    /// <param name="nearInSync">Those pulled from that were in sync, at least locally.</param>
    public static bool IsLocallyComplete(int near, int nearInSync) => nearInSync > Levels.LeftOutByQuorum(near);

    /// <summary>Whether a whole copy that stays in a set which shrinks has pulled from so many complete others that together with it no quorum is without one of them.</summary>
    /// <param name="replicas">Of the set, or of its part in a data centre.</param>
    /// <param name="complete">Pulled from.</param>
    public static bool HasCaughtUp(int replicas, int complete) => complete >= Levels.LeftOutByQuorum(replicas);

    /// <param name="replicas">Length of the partition's set: what its quorum is a quorum of.</param>
    /// <param name="others">Replicas of the set that can be pulled from: all but this one; all of them for a newcomer that the partition is moving to.</param>
    /// <param name="finished">Those of them with which an exchange finished.</param>
    /// <param name="completeAtStart">Those of them that were complete when the exchange began.</param>
    public static bool IsComplete(int replicas, int others, ReplicaSet finished, ReplicaSet completeAtStart)
    {
        int complete = finished.And(completeAtStart).Count;
        return finished.Count >= others || complete > Levels.LeftOutByQuorum(replicas);
    }
}
