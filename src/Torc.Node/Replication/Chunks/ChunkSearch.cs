using Torc.Core.Rows.Chunks;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Looks for the pieces of a large value (chunks or tree nodes) locally, and then on one other replica after another. A
/// chunk from a peer is accepted only if its hash matches its ID. The search runs inside <c>task</c>, a coroutine that
/// yields whenever it must wait.
/// </summary>
internal sealed class ChunkSearch(PendingIo task, IChunkStore store, ChunkId[] ids)
{
    /// <summary>The bytes of each chunk, or null if no replica has it.</summary>
    public byte[]?[] Found { get; } = new byte[ids.Length][];

    /// <summary>The bytes that came from other replicas.</summary>
    public int FetchedBytes { get; private set; }

    /// <summary>A fetched chunk could not be stored, because the disk or the memory is full.</summary>
    public bool HasFailedToStore { get; private set; }

    /// <param name="storesLocally">Whether to store fetched chunks locally, as long as there is room.</param>
    public IEnumerable<PendingIoWait> Run(bool storesLocally) =>
        ReadLocally().Concat(ReadRelated(storesLocally)).Concat(AskOthers(storesLocally));

    /// <summary>Looks among the records that a recent rename has taken from the key, or is about to give it.</summary>
    public IEnumerable<PendingIoWait> ReadRelated(bool storesLocally)
    {
        OwnerTable table = task.Shard.Chunks.Table;
        foreach (ChunkOwner owner in Found.Contains(null) ? table.RelatedTo(store.Owner.Key) : [])
        {
            IChunkStore related = store.HoldsTreeNodes ? owner.Trees : owner;
            for (int index = 0; index < ids.Length && related != store && table.Contains(owner); index++)
            {
                if (Found[index] is not null)
                    continue;
                while (!TryRead(related, index, out PendingIoWait wait))
                    yield return wait;
                if (Found[index] is null)
                    continue;
                related.OnRead(ids[index]);
                table.Relate(store.Owner.Key, owner);
                foreach (PendingIoWait wait in storesLocally ? Store(index) : [])
                    yield return wait;
            }
        }
    }

    /// <summary>Asks the other replicas for the chunks that have not been found yet.</summary>
    public IEnumerable<PendingIoWait> AskOthers(bool storesLocally)
    {
        foreach (ushort node in Found.Contains(null) ? task.SourcesFor(store.Owner) : [])
        {
            ChunkCall?[] calls = [.. ids.Select((id, index) => Found[index] is null ? Ask(node, id) : null)];
            while (Array.Exists(calls, static call => call is { IsOver: false }))
                yield return PendingIoWait.ForPeers;
            for (int index = 0; index < ids.Length; index++)
            {
                if (calls[index]?.Bytes is not { } bytes || ChunkId.Of(bytes) != ids[index])
                    continue;
                Found[index] = bytes;
                FetchedBytes += bytes.Length;
                task.Shard.Paging.FetchedNodes += store.HoldsTreeNodes ? 1 : 0;
                foreach (PendingIoWait wait in storesLocally ? Store(index) : [])
                    yield return wait;
            }
            if (!Found.Contains(null))
                yield break;
        }
    }

    private IEnumerable<PendingIoWait> Store(int index)
    {
        while (!HasFailedToStore && !store.TryPut(task, ids[index], Found[index], out PendingIoWait wait))
        {
            HasFailedToStore = task.Shard.Chunks.SpaceError is not null;
            yield return wait;
        }
    }

    private ChunkCall? Ask(ushort node, ChunkId id) =>
        task.Shard.View.IsUp(node) && !task.Shard.Operations.IsFull ? new ChunkCall(task, node, store, id) : null;

    private IEnumerable<PendingIoWait> ReadLocally()
    {
        for (int index = 0; index < ids.Length; index++)
        {
            while (!TryRead(store, index, out PendingIoWait wait))
                yield return wait;
        }
    }

    private bool TryRead(IChunkStore from, int index, out PendingIoWait wait)
    {
        // The result is unknown until any disk read has finished. Empty bytes then mean that the chunk is missing.
        bool isKnown = from.TryView(task, ids[index], out ReadOnlySpan<byte> bytes, out wait);
        Found[index] = bytes.IsEmpty ? null : bytes.ToArray();
        return isKnown;
    }
}
