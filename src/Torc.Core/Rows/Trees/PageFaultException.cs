using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// The reason why a command cannot continue on a collection whose B+ tree nodes are loaded from disk on demand.
/// </summary>
public enum PageFault
{
    None,

    /// <summary>A node has to be read from disk.</summary>
    Cold,

    /// <summary>A node is not on this replica, or is unreadable. Another replica may have it.</summary>
    Missing,

    /// <summary>No replica has a node, or a patch does not fit the value.</summary>
    Damaged,

    /// <summary>The command would need more memory than one command may use.</summary>
    TooLarge,

    /// <summary>The command needs much memory, and the process has to make room for it first.</summary>
    NoRoom,

    /// <summary>The command has used up its step, and continues after the shard's other work.</summary>
    Yield,
}

/// <summary>
/// Aborts code that needs a tree node which is not in memory. It is an exception, because any read of an element can
/// fault, deep inside a command handler. Handlers only compute their writes without applying them, so they can run
/// again when the node has been read.
/// </summary>
/// <param name="fault">The reason.</param>
/// <param name="nodes">The node that is needed, followed by those that are worth reading ahead.</param>
public sealed class PageFaultException(PageFault fault, params ChunkId[] nodes) : Exception($"page fault: {fault}")
{
    public PageFault Fault => fault;

    public IReadOnlyList<ChunkId> Nodes => nodes;

    /// <summary>The memory that a command with <see cref="PageFault.NoRoom"/> is waiting for.</summary>
    public long WantedBytes { get; init; }

    /// <summary>The progress from which the request resumes, if its handler keeps any.</summary>
    public RequestSteps? Steps { get; set; }

    /// <summary>Whether the command can run again later. Otherwise it has failed.</summary>
    public bool IsTemporary => fault is PageFault.Cold or PageFault.Missing or PageFault.NoRoom or PageFault.Yield;
}

/// <summary>The stored nodes of one key.</summary>
public interface INodeSource
{
    /// <param name="id">The node to read.</param>
    /// <param name="mayBlock">The call may wait for the disk, so it never returns <see cref="PageFault.Cold"/>.</param>
    /// <param name="bytes">The node, which is valid until the next call.</param>
    PageFault Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes);
}
