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
            // Reporting the loss may take the row out of service, so first let the running command finish with it.
            yield return PendingIoWait.Yield;
            // No replica has the node. That is harmless if the row has switched to other trees (a new manifest) during
            // the search.
            if (owner.Row is LargeRow { IsPaged: true } row && row.Manifest == manifest)
                owner.Trees.OnLost(node, row);
        }
        owner.Trees.OnLoaded(node);
        Shard.Paging.Memory.WakeWaiters();
    }
}
