using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Checks whether this replica's paged collection needs a tree node that is not stored here, and that a peer has failed
/// to fetch. If so, it restores the node, or else marks the row as corrupt. Without this check, the replica would keep
/// offering a row that nobody can copy, and its peers could never catch up. Only branches are read.
/// </summary>
internal sealed class LostNodeCheck(ChunkOwner owner, ChunkId lost) : PendingIo(owner.Shard)
{
    protected override IEnumerable<PendingIoWait> Run()
    {
        while (Shard.Rows.Read(owner.Key, CompletedRead, Shard.Outbox, out _, out ColdRead? cold) == FindOutcome.Cold)
            yield return new PendingIoWait(cold);
        // Recent edits may have replaced the node. In that case, the trees of a new checkpoint do not need it.
        if (owner.Row is { IsPaged: true } row && TreeCheckpoint.FreedBytes(row) > 0)
            Shard.Chunks.Checkpoint(owner, row);
        while (owner.IsCheckpointing)
            yield return PendingIoWait.NextTickOrLogWrite;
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
                // If the row has switched to other trees, the node may simply have been garbage collected.
                foreach (PendingIoWait wait in owner.Row?.Manifest?.Trees == roots ? Restore(node.Id) : [])
                    yield return wait;
                yield break;
            }
            if (node.Level > 0)
                Array.ForEach(reader.Children, unvisited.Push);
        }
    }

    private IEnumerable<PendingIoWait> Restore(ChunkId node)
    {
        if (Shard.Paging.Cache.Encode(node) is not { } cached || ChunkId.Of(cached) != node)
        {
            owner.Trees.Load(node, holdsRecordView: false); // asks the peers, and reports the loss if none has it
            yield break;
        }
        while (!owner.Trees.TryPut(this, node, cached, out PendingIoWait wait) && Shard.Chunks.SpaceError is null)
            yield return wait;
    }
}
