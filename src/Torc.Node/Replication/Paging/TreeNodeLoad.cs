using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Chunks;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Loads a tree node of a paged collection after a cache miss, from disk or else from another replica. The owner tracks
/// the key's stored data and running tasks.
/// </summary>
internal sealed class TreeNodeLoad(ChunkOwner owner, ChunkId node) : PendingIo(owner.Shard)
{
    protected override IEnumerable<PendingIoWait> Run()
    {
        ChunkManifest? manifest = owner.Row?.Manifest;
        var search = new ChunkSearch(this, owner.Trees, [node]);
        foreach (PendingIoWait wait in search.Run(storesLocally: true))
            yield return wait;
        if (search.Found[0] is { } bytes)
        {
            Shard.Paging.Cache.Add(node, bytes);
            owner.OnProgress();
        }
        else
        {
            // OnLost may take the row out of service, so let the code that is using the row finish first
            yield return PendingIoWait.Yield;
            // No replica has the node. That is damage only if the row still has the same trees, which its manifest
            // lists.
            if (owner.Row is LargeRow { IsPaged: true } row && row.Manifest == manifest)
                owner.Trees.OnLost(node, row);
        }
        owner.Trees.OnLoaded(node);
        Shard.Paging.Memory.WakeWaiters();
    }
}
