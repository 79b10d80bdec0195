// Makes a forwarded SET safe to send again when its coordinator stalls or dies. A SET leaves no request ID in its row,
// because that would enlarge every key. So the forwarding node chooses the write's version, which identifies it:
//
//   the coordinator       writes exactly that version, or else runs the SET as an update (WriteOperation)
//   a hedge               is always such an update, which first looks for that version (SupersededWriteOperation)
//
// The version names the coordinator as its writer, and no other node may write it.
//
// A SET is not hedged once its connection has sent another write of the key, which the hedge could overwrite.

using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Routing;

internal sealed class ForwardedSets(ShardForRouting shard)
{
    public const string RefusedError =
        "UNAVAILABLE the write took too long to reach its coordinator, or the nodes' clocks differ; try again";

    private readonly Dictionary<ForwardSequence, ForwardOperation> _last = []; // the last plain write in flight

    /// <summary>
    /// Whether a coordinator can run a request that has its sender's version. Rows and replicas remember the other
    /// attempts only for a while.
    /// </summary>
    public static bool MayRun(ShardCore shard, Request request)
    {
        long ageMs = shard.Now.WallMs - request.SenderVersion.WallMs;
        return ageMs > -shard.Options.ClockSkewMsMax
            && ageMs < shard.Options.ClockSkewMsMax + shard.Options.ForwardTimeoutMs
            && request is { Kind: CommandKind.Write, Policy: KeyspacePolicy.Lww };
    }

    /// <summary>Called before a request is first sent.</summary>
    public void OnForwarding(ForwardOperation forward, ushort coordinator)
    {
        Request request = forward.KeyRequest!;
        if (request.Kind != CommandKind.Write || !ForwardSequence.IsOrdered(request))
            return;
        ref ForwardOperation? last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, forward.Sequence, out _);
        last?.IsFollowed = true;
        last = forward;
        ClusterMap map = shard.View.Map!;
        if (!Qualifies(map, request))
            return;
        Version own = shard.Clock.Stamp(shard.Now, Version.None);
        request.Attempt.SenderVersion = own with { ActorValue = own.Actor.Through(coordinator).Value };
        request.Attempt.FirstEpoch = map.EpochOf(request.Partition);
    }

    /// <summary>Called when a request is no longer in flight.</summary>
    public void OnEnded(ForwardOperation forward)
    {
        if (_last.Count > 0 && _last.TryGetValue(forward.Sequence, out ForwardOperation? last) && last == forward)
            _last.Remove(forward.Sequence);
    }

    /// <summary>
    /// An update needs a majority of all replicas. A SET that could succeed with less, such as a sloppy quorum, must
    /// not come to depend on one.
    /// </summary>
    private bool Qualifies(ClusterMap map, Request request) =>
        request is { WriteLevel: ConsistencyLevel.Quorum, Policy: KeyspacePolicy.Lww, Spec.SetForm: not null }
        && request is { RequestId.IsNone: true, MayBeApplied: false }
        && map is { Level: >= ClusterLevel.ResentSets, DataCenterCount: 1, ReplicasPerPartition: > 2 }
        && !map.IsMoving(request.Partition) && RequestRouting.SupportsAtomicUpdate(map, request)
        && shard.View.MayAssignTimestamps && HasMajority(map, request.Partition);

    private bool HasMajority(ClusterMap map, ushort partition)
    {
        ReadOnlySpan<ushort> replicas = map.ReplicasOf(partition);
        int usable = 0;
        foreach (ushort node in replicas)
        {
            bool isUsable = node == shard.View.Self
                ? shard.IsInSync(partition)
                : shard.View.IsUp(node) && shard.View.IsPeerInSync(node, partition);
            usable += isUsable ? 1 : 0;
        }
        return usable > replicas.Length / 2;
    }
}
