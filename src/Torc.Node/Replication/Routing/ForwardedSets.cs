// Makes a forwarded SET safe to send again when its coordinator stalls or dies. A SET leaves no request ID in its row,
// because that would enlarge every key. So the forwarding node chooses the write's version, which identifies it:
//
//   the coordinator   writes exactly that version, or refuses the SET (WriteOperation)
//   a hedge           runs as an update, which first looks for that version (SupersededWriteOperation)
//
// The version names the coordinator as its writer, and no other node may write it.
//
// If the version is too old, others are writing the key. The SET is then sent as an ordinary update with a request ID,
// and so are the key's next SETs for a while. The coordinator does not retry it by itself, because each such retry
// would outdate the SETs that wait behind it, whereas updates share their round trips.
//
// Such a SET is the only write of its connection and key in flight, so that a hedge cannot change their order.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Routing;

internal static class ForwardedSets
{
    public const string OutdatedError =
        "UNAVAILABLE the write took too long to reach its coordinator, or the nodes' clocks differ; try again";

    /// <summary>
    /// Whether a request that is about to be forwarded is such a SET. An update needs a majority of all replicas, so a
    /// SET that could succeed with less, as in a sloppy quorum, does not qualify.
    /// </summary>
    public static bool Qualifies(ShardForRouting shard, Request request) =>
        request is { Kind: CommandKind.Write, Session: not null, Spec.SetForm: not null, RequestId.IsNone: true }
        && request is { WriteLevel: ConsistencyLevel.Quorum, Policy: KeyspacePolicy.Lww, MayBeApplied: false }
        && shard.View.Map is { Level: >= ClusterLevel.ResentSets, DataCenterCount: 1, ReplicasPerPartition: > 2 } map
        && !map.IsMoving(request.Partition) && RequestRouting.SupportsAtomicUpdate(map, request)
        && shard.View.MayAssignTimestamps && HasMajority(shard, request.Partition)
        && IsAlone(shard, ForwardSequence.Of(request));

    public static void AssignVersion(ShardForRouting shard, Request request, ushort coordinator)
    {
        Version own = shard.Clock.Stamp(shard.Now, Version.None);
        request.Attempt.SenderVersion = own with { ActorValue = own.Actor.Through(coordinator).Value };
        request.Attempt.FirstEpoch = shard.View.Map!.EpochOf(request.Partition);
        shard.TraceStamped(request, request.SenderVersion);
    }

    /// <summary>
    /// Whether a coordinator can run a request that has its sender's version. The version's age is limited, because
    /// rows and replicas remember the other attempts only for a while.
    /// </summary>
    public static bool MayRun(ShardCore shard, Request request)
    {
        long ageMs = shard.Now.WallMs - request.SenderVersion.WallMs;
        return ageMs > -shard.Options.ClockSkewMsMax
            && ageMs < shard.Options.ClockSkewMsMax + shard.Options.ForwardTimeoutMs
            && request is { Kind: CommandKind.Write, Policy: KeyspacePolicy.Lww };
    }

    public static bool HasMajority(ShardCore shard, ushort partition) =>
        shard.CountUsableReplicas(partition) > shard.View.Map!.ReplicasOf(partition).Length / 2;

    private static bool IsAlone(ShardForRouting shard, in ForwardSequence sequence) =>
        !shard.Operations.HasForwardOn(sequence.DbKeyHash)
        || !(shard.RefusedForwards.HasWaiting(sequence) || shard.Operations.IsForwarding(sequence));
}
