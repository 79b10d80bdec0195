namespace Torc.Core.Rows.Trees;

/// <summary>
/// Controls how the running code accesses the tree nodes of paged (disk-backed) values. By default, a read blocks on
/// the disk instead of throwing a page fault.
/// </summary>
/// <param name="MayFault">A read that would wait throws <see cref="PageFault.Cold"/> instead.</param>
/// <param name="ReadAhead">The number of following nodes that such a fault asks for.</param>
/// <param name="Reply">The reply of the running command, if any.</param>
/// <param name="ReplyStart">Where that reply begins.</param>
public readonly record struct NodeAccess(
    bool MayFault, int ReadAhead = 0, ByteWriter? Reply = null, int ReplyStart = 0)
{
    /// <summary>
    /// Whether a command that needs a lot of memory may throw <see cref="PageFault.NoRoom"/> to wait for it.
    /// </summary>
    public bool WaitsForRoom { get; init; }

    /// <summary>Whether this is a step of a long command, whose leaves should not displace the others.</summary>
    public bool IsScan { get; init; }

    /// <summary>The memory that an earlier attempt lacked. This attempt asks for it before it does any work.</summary>
    public long WantedBytes { get; init; }

    /// <summary>The memory that has been reserved for this attempt.</summary>
    public long GrantedBytes { get; init; }

    /// <summary>The size of the replies of the earlier commands, or null outside a transaction.</summary>
    public long? EarlierReplyBytes { get; init; }
}
