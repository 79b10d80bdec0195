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
    private readonly (SavedLog Log, byte[] StorageName)[] _places =
    [
        .. logs.SelectMany(log => log.StorageNamesOf([keyspace, .. key]), static (log, name) => (log, name)),
    ];

    public byte[]? FindChunk(ChunkId chunk) => Find(KeyspaceSettings.ChunksId, chunk);

    public byte[]? FindNode(ChunkId node) => Find(KeyspaceSettings.TreeNodesId, node);

    /// <summary>Returns whether any log has the tree node, without reading it.</summary>
    public bool HasNode(ChunkId node) =>
        Array.Exists(_places, place => place.Log.Has(KeyOf(KeyspaceSettings.TreeNodesId, node, place.StorageName)));

    /// <summary>Tree nodes are named like chunks, but are stored in their own internal keyspace.</summary>
    private RecordKey KeyOf(byte storedIn, ChunkId id, byte[] storageName) =>
        new(storedIn, partition, ChunkOwner.KeyOf(id, OwnerRecord.Decode(storageName, partition)).Key);

    private byte[]? Find(byte storedIn, ChunkId id)
    {
        foreach ((SavedLog log, byte[] storageName) in _places)
        {
            if (log.FindChunk(KeyOf(storedIn, id, storageName)) is { } bytes)
                return bytes;
        }
        return null;
    }
}
