namespace Torc.Node.Cluster.Control;

/// <summary>This node's relationship to its cluster. Only a member accepts data commands.</summary>
public enum MembershipState : byte
{
    /// <summary>The node is one of the initial nodes of a cluster, and has not yet seen the cluster form.</summary>
    Forming,

    /// <summary>
    /// The node contacts the members of an existing cluster, and waits for an operator to admit it. It never forms a
    /// cluster itself.
    /// </summary>
    Joining,

    Member,

    /// <summary>
    /// The node was removed from the cluster. The members refuse it, and it can never return with the same node ID or
    /// data directory.
    /// </summary>
    Removed,

    /// <summary>
    /// The members have accepted another process that runs with a copy of this node's data directory. This state lasts
    /// until the process exits.
    /// </summary>
    Replaced,

    /// <summary>A data center failover has declared the node lost and removed it.</summary>
    Lost,
}
