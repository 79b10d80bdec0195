using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations;

/// <summary>
/// Recognizes a client's read or plain write that this node coordinates and that nothing can delay, so that it can
/// skip coalescing, routing and dispatching. Features that are not in use then cost one comparison each.
/// </summary>
/// <remarks>
/// The general path must do the same with every request that is accepted here. If you add a reason to delay, refuse or
/// forward a read or a plain write, exclude that case here too.
/// </remarks>
internal static class DirectRoute
{
    public static bool IsOpen(Shard shard, Request request) =>
        IsPlain(request) && IsCoordinator(shard, request) && IsQuiet(shard);

    private static bool IsPlain(Request request) =>
        request is { Kind: CommandKind.Read or CommandKind.Write, Policy: KeyspacePolicy.Lww, Work: null }
        && !(request.IsCrowded | request.IsDelayed | request.IsAhead);

    /// <summary>The shard's view may be newer than the session's, so the session's choice is checked again.</summary>
    private static bool IsCoordinator(Shard shard, Request request)
    {
        ClusterView view = shard.View;
        return view is { Refusal: null, Map: { HasFences: false } map }
            && map.PolicyAt(request.Keyspace) == KeyspacePolicy.Lww
            && request.Coordinator == view.Self
            && shard.IsInSync(request.Partition)
            && Router.IsBestChoice(view, request.Kind, request.Partition);
    }

    private static bool IsQuiet(Shard shard) =>
        shard.Gate.IsEmpty && shard.Coalescing.IsEmpty && shard.Batches.IsEmpty && shard.Commits.IsIdle
        && shard.RefusedForwards.IsEmpty && !shard.Operations.IsFull;
}
