using Torc.Core.Maps;
using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Node.Replication.Paging;

/// <summary>
/// Reads the tree nodes of one paged collection from the shard's store. A node that the operating system has cached
/// costs one system call, so it is read in the middle of a command instead of suspending the command.
/// </summary>
internal sealed class NodeSource(ShardForChunks shard, scoped in RecordKey storageName) : INodeSource
{
    private readonly byte[] _name = [.. new byte[ChunkId.Bytes], storageName.Keyspace, .. storageName.Key];
    private readonly ushort _partition = storageName.Partition;

    /// <summary>The manager of the stored nodes.</summary>
    public OwnedTrees Trees => shard.Chunks.Table
        .OfStorageName(new RecordKey(_name[ChunkId.Bytes], _partition, _name.AsSpan(ChunkOwner.KeyOffset))).Trees;

    /// <summary>The key of a node's record, which is valid until the next call.</summary>
    public RecordKey KeyOf(ChunkId node)
    {
        node.Write(_name);
        return new RecordKey(KeyspaceSettings.TreeNodesId, _partition, _name);
    }

    public PageFault Read(ChunkId id, bool mayBlock, out ReadOnlySpan<byte> bytes)
    {
        FindOutcome outcome = shard.Store.ReadNow(KeyOf(id), id.Length, mayBlock, out bytes);
        if (outcome != FindOutcome.NotFound)
            return outcome == FindOutcome.Found ? PageFault.None : PageFault.Cold; // Cold: a disk read is needed
        OwnedTrees trees = Trees;
        if (trees.IsLost(id)) // a recent search has found it on no replica
            return PageFault.Damaged;
        // Schedule a fetch from the other replicas for later. The running command holds a span into the store's memory,
        // which a fetch that started now could invalidate.
        trees.Load(id, holdsRecordView: true);
        return PageFault.Missing;
    }
}
