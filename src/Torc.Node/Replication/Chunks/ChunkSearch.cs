using Torc.Core.Cells.Chunks;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Looks for chunks locally, and then on one other replica after another. A chunk from a peer is accepted only if its
/// content matches its ID.
/// </summary>
internal sealed class ChunkSearch(PendingIo errand, ChunkOwner owner, ChunkId[] parts)
{
    /// <summary>For each part its bytes; null: nobody has it.</summary>
    public byte[]?[] Found { get; } = new byte[parts.Length][];

    /// <param name="keeps">What comes from others is stored here, as long as there is room.</param>
    public IEnumerable<PendingIoWait> Run(bool keeps) => ReadLocally().Concat(AskOthers(keeps));

    private IEnumerable<PendingIoWait> ReadLocally()
    {
        for (int index = 0; index < parts.Length; index++)
        {
            while (!owner.TryRead(errand, parts[index], out Found[index], out PendingIoWait wait))
                yield return wait;
        }
    }

    /// <summary>The second half of <see cref="Run"/>.</summary>
    public IEnumerable<PendingIoWait> AskOthers(bool keeps)
    {
        foreach (ushort node in Found.Contains(null) ? ChunkCall.NodesOf(owner) : [])
        {
            ChunkCall?[] calls = [.. parts.Select((part, index) => Found[index] is null && errand.Shard.View.IsUp(node) && !errand.Shard.Operations.IsFull ? new ChunkCall(errand, node, owner, part) : null)];
            while (Array.Exists(calls, static call => call is { IsOver: false }))
                yield return PendingIoWait.ForPeers;
            for (int index = 0; index < parts.Length; index++)
            {
                if (calls[index]?.Bytes is not { } bytes || ChunkId.Of(bytes) != parts[index])
                    continue;
                Found[index] = bytes;
                while (keeps && !owner.TryPut(errand, parts[index], bytes, out PendingIoWait wait) && errand.Shard.Chunks.Shortage is null)
                    yield return wait;
            }
        }
    }
}
