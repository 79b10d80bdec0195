namespace Torc.Node.Cluster.Control;

/// <summary>
/// The errors that clients, operators and peers get from a node that is not a member, or cannot act as one yet.
/// </summary>
internal static class MembershipErrors
{
    public const string Forming = "LOADING Torc is waiting for the first nodes of its cluster; see torc status";

    public const string Joining =
        "UNAVAILABLE this node has not joined a cluster yet; add it with torc join, "
        + "or connect to another node (torc status shows what it is waiting for)";

    public const string NoCluster =
        "This node is not in a cluster yet. Try again when it is (torc status shows what it is waiting for).";

    public const string SavingMap =
        "This node is saving a newer cluster map. Try again in a moment, or use another node. If the error persists, "
        + "this node's disk is full and you need to free space on it.";

    public const string Removed =
        "this node was removed from the cluster and is permanently fenced; connect to another node. "
        + "To reuse the machine, start it with --seeds and an empty --data directory";

    public const string Replaced =
        "another process runs with a copy of this node's data directory and has taken its place; stop one of them. "
        + "Each node needs its own directory: to add a node, start it with --seeds and an empty --data directory";

    public const string Lost =
        "this node was declared lost in a failover, so its data is out of date; connect to the surviving data center. "
        + "To add the node again, restart it with an empty --data directory, then run torc failback on a survivor";

    /// <summary>Returns the error that explains why a node is no longer a member.</summary>
    public static string ForFormerMember(MembershipState state) => state switch
    {
        MembershipState.Replaced => Replaced,
        MembershipState.Lost => Lost,
        _ => Removed,
    };
}
