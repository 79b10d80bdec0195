namespace Torc.Core.Cells.Trees;

/// <summary>How the running code uses paged values. By default, it never faults, and waits for the disk.</summary>
/// <param name="MayFault">A read that would wait throws <see cref="PageFault.Cold"/> instead.</param>
/// <param name="ReadAhead">The number of following nodes that such a fault asks for.</param>
/// <param name="Reply">The reply of the running command, if any.</param>
/// <param name="ReplyStart">Where that reply begins.</param>
public readonly record struct NodeAccess(
    bool MayFault, int ReadAhead = 0, ByteWriter? Reply = null, int ReplyStart = 0)
{
    /// <summary>A command that needs much memory may throw <see cref="PageFault.NoRoom"/>.</summary>
    public bool WaitsForRoom { get; init; }

    /// <summary>The memory that an earlier attempt lacked. This attempt asks for it before it does any work.</summary>
    public long WantedBytes { get; init; }

    /// <summary>The memory for which this attempt has found room.</summary>
    public long GrantedBytes { get; init; }

    /// <summary>The size of the replies of the earlier commands, or null outside a transaction.</summary>
    public long? EarlierReplyBytes { get; init; }
}
