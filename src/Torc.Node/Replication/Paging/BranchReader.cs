using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Reads the branch nodes of a paged collection (one stored on disk as a tree) during a traversal. It bypasses the
/// cache. It runs inside a background task, an iterator that yields to wait for the disk or to let other work run.
/// </summary>
internal sealed class BranchReader(PendingIo task, OwnedTrees trees)
{
    private const int ReadsPerYield = 32;

    private int _reads;

    /// <summary>The children of the branch that was read last. Empty if the branch is missing or unreadable.</summary>
    public NodeAddress[] Children { get; private set; } = [];

    public IEnumerable<PendingIoWait> Read(ChunkId branch)
    {
        if (++_reads % ReadsPerYield == 0)
            yield return PendingIoWait.Yield;
        while (!TryRead(branch, out PendingIoWait wait))
            yield return wait;
    }

    private bool TryRead(ChunkId branch, out PendingIoWait wait)
    {
        // The result is unknown until any disk read has finished.
        bool isKnown = trees.TryView(task, branch, out ReadOnlySpan<byte> bytes, out wait);
        Children = bytes.IsEmpty ? [] : NodeCodec.ChildrenOf(bytes);
        return isKnown;
    }
}
