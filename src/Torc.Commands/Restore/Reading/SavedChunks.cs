using Torc.Core.Maps;
using Torc.Core.Rows.Chunks;
using Torc.Node.Replication.Chunks;
using Torc.Storage;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// Finds the chunks and tree nodes of one large value in a backup. They are content-addressed, so any replica's log can
/// supply them.
/// </summary>
internal sealed class SavedChunks(SavedLog[] logs, byte keyspace, ushort partition, byte[] key)
{
    public byte[]? FindChunk(ChunkId chunk) => Find(KeyOf(chunk));

    public byte[]? FindNode(ChunkId node) => Find(NodeKeyOf(node));

    /// <summary>Returns whether any log has the tree node, without reading it.</summary>
    public bool HasNode(ChunkId node) => Array.Exists(logs, log => log.Has(NodeKeyOf(node)));

    private RecordKey KeyOf(ChunkId chunk) => ChunkOwner.KeyOf(chunk, new RecordKey(keyspace, partition, key));

    /// <summary>Tree nodes are named like chunks, but are stored in their own internal keyspace.</summary>
    private RecordKey NodeKeyOf(ChunkId node) => new(KeyspaceSettings.TreeNodesId, partition, KeyOf(node).Key);

    private byte[]? Find(in RecordKey name)
    {
        foreach (SavedLog log in logs)
        {
            if (log.FindChunk(name) is { } bytes)
                return bytes;
        }
        return null;
    }
}
