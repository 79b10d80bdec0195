using Torc.Core.Rows.Chunks;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// The chunks or the tree nodes of one key. A method returns false if the task must wait and ask again.
/// </summary>
internal interface IChunkStore
{
    ChunkOwner Owner { get; }

    bool HoldsNodes { get; }

    /// <summary>
    /// Reads a chunk. The bytes are empty if it is missing or unreadable, and are valid until the next call to the
    /// store.
    /// </summary>
    bool TryView(PendingIo task, ChunkId id, out ReadOnlySpan<byte> bytes, out PendingIoWait wait);

    bool TryPut(PendingIo task, ChunkId id, ReadOnlySpan<byte> bytes, out PendingIoWait wait);
}
