using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Checks whether this replica's paged collection needs a tree node that a peer has found on no replica. If so, it
/// tries to load the node, and a failure marks the row as corrupt. Without this check, the replica would keep offering
/// a row that nobody can copy, and its peers could never catch up. Only branches are read.
/// </summary>
internal sealed class LostNodeCheck(ChunkOwner owner, ChunkId lost) : PendingIo(owner.Shard)
{
    public static void Begin(ChunkOwner owner, ChunkId lost)
    {
        // An only replica keeps the rest of the row, even though that stalls a move of its partition.
        if (owner.Shard.View.Map!.ReplicasOf(owner.Key.Partition).Length > 1 && !owner.IsRunning<LostNodeCheck>())
            owner.Start(new LostNodeCheck(owner, lost));
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        while (Shard.Rows.Read(owner.Key, CompletedRead, Shard.Outbox, out _, out ColdRead? cold) == FindOutcome.Cold)
            yield return new PendingIoWait(cold);
        if (owner.IsDamaged || owner.Row?.Manifest?.Trees is not { } roots)
            yield break;
        var reader = new BranchReader(this, owner.Trees);
        var unvisited = new Stack<NodeAddress>(roots.Nodes);
        while (unvisited.TryPop(out NodeAddress node))
        {
            foreach (PendingIoWait wait in node.Level > 0 ? reader.Read(node.Id) : [])
                yield return wait;
            if (node.Id == lost || (node.Level > 0 && reader.Children.Length == 0))
            {
                if (owner.Row?.Manifest?.Trees == roots) // otherwise the node may have been garbage collected
                    owner.Trees.Load(node.Id, holdsRecordView: false);
                yield break;
            }
            if (node.Level > 0)
                Array.ForEach(reader.Children, unvisited.Push);
        }
    }
}
