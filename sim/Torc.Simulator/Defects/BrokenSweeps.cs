using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Disks;
using Torc.Simulator.Paging;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects into the garbage collection of paged collections: their tree nodes are deleted too early, or never.
/// </summary>
internal static class BrokenSweeps
{
    public static void OnTick(Defect defect, Shard shard, CrashableDisk disk)
    {
        switch (defect)
        {
            case Defect.SweepIgnoresLeases:
                List<StoredNode> unreached = new StoredTrees(shard, disk).WalkRows().Unreached();
                Delete(shard, unreached.Where(node => !IsClaimed(shard, node)));
                break;
            case Defect.SweepIgnoresClaims when shard.Chunks.Owners.Any(IsStoringNodes):
                Delete(shard, new StoredTrees(shard, disk).WalkRows().WalkLeases().Unreached());
                break;
            case Defect.RetiredTreeForgotten:
                foreach (ChunkOwner owner in shard.Chunks.Owners.Where(static owner => owner.Trees.Marks.Count == 0))
                    owner.Trees.Leases.Clear();
                break;
        }
    }

    private static bool IsStoringNodes(ChunkOwner owner) => owner.IsRunning<TreeCheckpoint>() || owner.IsRunning<ChunkFetch>();

    private static bool IsClaimed(Shard shard, StoredNode node) =>
        IsStoringNodes(shard.Chunks.Table.OfStorageName(node.StorageName));

    private static void Delete(Shard shard, IEnumerable<StoredNode> nodes)
    {
        foreach (StoredNode node in nodes)
            shard.Store.TryForgetWithoutBlocking(node.RecordKey, node.Id.Length);
    }
}
