namespace Torc.Node.Cluster.Control;

/// <summary>
/// This node's relationship to its cluster. <c>CommandGate</c> admits data commands only on a member.
/// </summary>
public enum MembershipState : byte
{
    /// <summary>One of the first nodes of a cluster that is not made yet, or that has not heard yet that it is.</summary>
    Forming,

    /// <summary>No member of any cluster: it knows some of one, and waits until an operator lets it in. It never makes a cluster.</summary>
    Joining,

    Member,

    /// <summary>It was a member. Nobody talks to it any more, and it never comes back under its id and birth.</summary>
    Removed,

    /// <summary>Another process runs with a copy of its data directory, and the others go by that one. It stays so until this process ends.</summary>
    Replaced,

    /// <summary>A failover has removed it.</summary>
    Lost,
}
