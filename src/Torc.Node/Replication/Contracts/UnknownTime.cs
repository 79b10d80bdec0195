using Torc.Core.Replication;

namespace Torc.Node.Replication.Contracts;

/// <summary>
/// What happens to a write that starts a TTL while its node does not know the cluster's time. All clocks that the node
/// can reach may be slow, and the key would then expire early.
/// </summary>
internal static class UnknownTime
{
    private const string Reason =
        "this node cannot start a TTL before it has compared its clock with those of most nodes";

    /// <summary>The levels that ask to be served without a majority use the latest clock that is reachable.</summary>
    public static bool MayStartTtl(Request request) =>
        request.WriteLevel == ConsistencyLevel.One || Levels.IsLocal(request.WriteLevel);

    public static string ErrorFor(Request request) => request.MayBeApplied
        ? $"TIMEOUT the outcome is not known: {Reason}; read the key before you retry"
        : $"UNAVAILABLE {Reason}; start the nodes that are down, or try again";
}
