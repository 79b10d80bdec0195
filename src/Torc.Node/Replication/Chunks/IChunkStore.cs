using Torc.Core.Rows.Chunks;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Stores the pieces of one key's large value: its chunks or, if the value is a tree that loads on demand, its tree
/// nodes. A method returns false if the calling task must wait for the event in <c>wait</c>, such as a disk read, and
/// then retry.
/// </summary>
internal interface IChunkStore
{
    ChunkOwner Owner { get; } // tracks the key's stored data and running tasks

    bool HoldsTreeNodes { get; }

    /// <summary>
    /// Reads a chunk. The bytes are empty if it is missing or unreadable, and are valid until the next call to the
    /// store.
    /// </summary>
    bool TryView(PendingIo task, ChunkId id, out ReadOnlySpan<byte> bytes, out PendingIoWait wait);

    /// <summary>Delays garbage collection for a client or a peer that is reading a value piece by piece.</summary>
    void OnRead(ChunkId id);

    bool TryPut(PendingIo task, ChunkId id, ReadOnlySpan<byte> bytes, out PendingIoWait wait);
}
