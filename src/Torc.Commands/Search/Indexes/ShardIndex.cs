using Torc.Core.Rows;
using Torc.Node.Replication.Shards;
using Torc.Search.Indexing;

namespace Torc.Commands.Search.Indexes;

/// <summary>The build state of one partition in a shard's index.</summary>
internal enum BuildState : byte
{
    /// <summary>The partition's index entries are invalid, and writes are not indexed.</summary>
    Unbuilt,

    /// <summary>New writes are indexed, while a scan adds the existing rows.</summary>
    Building,
    Built,
}

/// <summary>One shard's part of an index: the search engine's data, and the build state of each partition.</summary>
public sealed class ShardIndex
{
    private readonly Shard _shard;
    private readonly byte _keyspace;
    private readonly BuildState[] _states;

    internal ShardIndex(Shard shard, byte keyspace, IndexEntry entry)
    {
        (_shard, _keyspace, Entry) = (shard, keyspace, entry);
        // The second argument is a seed that differs for each node and index revision.
        Part = new IndexPart(entry.Definition, StableHash.Combine(shard.Node.Actor.Value, entry.Revision));
        _states = new BuildState[shard.ClusterPartitionCount];
        for (ushort partition = 0; partition < _states.Length; partition++)
        {
            _states[partition] = shard.OwnsPartition(partition) && !IsEmpty(partition) ? BuildState.Unbuilt : BuildState.Built;
            UnbuiltPartitions += _states[partition] == BuildState.Built ? 0 : 1;
        }
    }

    public IndexPart Part { get; }

    /// <summary>The number of partitions that cannot be queried yet.</summary>
    public int UnbuiltPartitions { get; private set; }

    internal IndexEntry Entry { get; set; }

    /// <summary>Set if the index was unloaded for lack of memory. It is then empty, and cannot be queried.</summary>
    internal IndexUnloadInfo? Unloaded { get; init; }

    /// <summary>
    /// Incremented when documents leave the index although their rows remain, so that a running query can detect that
    /// it may have missed them.
    /// </summary>
    internal int ResetCount { get; set; }

    internal BuildState StateOf(ushort partition) => Unloaded is null ? _states[partition] : BuildState.Unbuilt;

    internal bool Tracks(ReadOnlySpan<byte> key, ushort partition) => Entry.Definition.Covers(key) && StateOf(partition) != BuildState.Unbuilt;

    internal void SetState(ushort partition, BuildState state)
    {
        UnbuiltPartitions += (_states[partition] == BuildState.Built ? 1 : 0) - (state == BuildState.Built ? 1 : 0);
        _states[partition] = state;
    }

    /// <summary>
    /// Marks a partition for rebuilding. Its entries are removed later, because a query may be in the middle of a step.
    /// </summary>
    internal void Reset(ushort partition)
    {
        ResetCount++;
        SetState(partition, BuildState.Unbuilt);
    }

    /// <summary>Handles the removal of many or all of a partition's rows at once, as by FLUSHDB.</summary>
    internal void OnEmptied(ushort partition)
    {
        if (!IsEmpty(partition))
        {
            Reset(partition);
            return;
        }
        Part.RemovePartition(partition);
        SetState(partition, BuildState.Built);
    }

    /// <summary>Returns whether a row belongs in the index, provided that its value matches the schema.</summary>
    internal bool Accepts(in RowView row) =>
        RowDocuments.IsIndexable(Entry.Definition, row) && !(Entry.Definition.SkipsInitialScan && row.ContentVersion.WallMs <= Entry.CreatedMs);

    private bool IsEmpty(ushort partition) => _shard.Store.Counts(_keyspace, partition).Records == 0;
}

/// <summary>
/// The available memory and the key count when an index was unloaded. The index is rebuilt when there is more memory or
/// there are fewer keys.
/// </summary>
internal sealed record IndexUnloadInfo(long RoomBytes, long Keys);
