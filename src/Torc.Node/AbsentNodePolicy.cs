namespace Torc.Node;

/// <summary>Whether tombstones are collected without the nodes that have been absent for a while.</summary>
public enum AbsentNodePolicy
{
    /// <summary>
    /// <see cref="SkipIfSafe"/> for caches and for clusters that were created with that rule, and otherwise
    /// <see cref="Wait"/>.
    /// </summary>
    Auto,

    /// <summary>Collection waits for every node that has not been declared gone.</summary>
    Wait,

    /// <summary>Absent nodes are left out if they cannot have acknowledged a write at any database's level.</summary>
    SkipIfSafe,

    /// <summary>Absent nodes are left out if a majority of the replicas remains.</summary>
    Skip,
}
