using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Routing;

/// <summary>Everything that the route of a single-key write depends on.</summary>
/// <param name="IsUpdate">The write depends on the old value.</param>
/// <param name="MayPropose">This node can commit it in one round.</param>
/// <param name="IsCoordinator">This node is the coordinator (<see cref="Router"/>), or accepts that role.</param>
/// <param name="NeedsPaxos">See <see cref="RequestRouting.NeedsAtomicUpdate"/>.</param>
/// <param name="HasOneReplica">The key has a single replica, and is not moving.</param>
internal readonly record struct WriteFacts(
    bool IsUpdate, bool MayPropose, bool IsCoordinator, bool NeedsPaxos, bool HasOneReplica)
{
    public static WriteFacts Of(ClusterMap map, Request request, bool mayPropose, bool isCoordinator) => new(
        request.Kind == CommandKind.ReadModifyWrite, mayPropose, isCoordinator,
        RequestRouting.NeedsAtomicUpdate(map, request),
        map.ReplicasPerPartition == 1 && !map.IsMoving(request.Partition));
}

/// <summary>
/// Chooses the route with which a single-key write begins. <see cref="RequestRouting"/> asks when the write arrives,
/// and <see cref="RequestDispatcher"/> asks again when it starts, because it may have waited for its key. Shortcuts and
/// fallbacks belong to the route's operation. A test holds this function against the table in docs/ARCHITECTURE.md.
/// </summary>
internal static class WriteRoutes
{
    public static WriteRoute Choose(WriteFacts facts) => facts switch
    {
        { IsUpdate: true, MayPropose: true } => WriteRoute.OneRound,
        { IsCoordinator: false } => WriteRoute.Forwarded,
        { IsUpdate: true, NeedsPaxos: true } => WriteRoute.TwoRounds,
        { HasOneReplica: true } => WriteRoute.OnlyReplica,
        { IsUpdate: true } => WriteRoute.LocalUpdate,
        _ => WriteRoute.Plain,
    };
}
