using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Core.Rows.Trees;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Feeds;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// Splits a held key's record into chunks, in the background, so that a transaction can move it as a manifest. A
/// transaction would otherwise copy the whole record several times without yielding, and could be refused for lack of
/// memory although a longer value needs none. The destination's replicas also load chunks on another thread, whereas
/// they convert a record under their shard's lock. Each hold tries once, and goes ahead if the split fails.
/// </summary>
internal struct RecordSplit
{
    private bool _hasBegun;

    /// <summary>
    /// Whether a value should be moved in chunks. Below the usual size of a chunked row, that is not worth it on a node
    /// without files, where chunks double the memory, or with several data centers, where a write of a chunked row
    /// needs a majority of all replicas.
    /// </summary>
    public static bool IsWanted(ShardCore shard, RowKind kind, int rowBytes) =>
        rowBytes > OutboxLimits.ValueBytes(shard.RecordBytesMax) && kind is not (RowKind.None or RowKind.Json)
        && shard.View.Map?.Level >= ClusterLevel.MovedValues
        && (rowBytes >= shard.Rows.Chunks.BytesMin
            || (PagedValue.Supports(kind) && shard.IsPersistent && !shard.View.IsMultiSite));

    /// <summary>
    /// Returns whether the hold has to wait and read the row again before it is granted. SET or RESTORE can write a
    /// record of many megabytes, which the hold's reply would otherwise contain.
    /// </summary>
    public bool DelaysHold(ShardForHolds shard, in RecordKey key, in RowView row, in RecordView record) =>
        row.Length >= shard.Chunks.BytesMin && Applies(shard, key, row) && DelaysHandover(shard, key, row, record);

    /// <summary>Returns whether a replica has to wait before it can hand over a row that is not chunked.</summary>
    public bool DelaysHandover(ShardCore shard, in RecordKey key, in RowView row, in RecordView record) =>
        (_hasBegun || row.Large is not null || shard.Store.TryConvertToLarge(key, record, isForPaging: true))
        && MustWait(shard, key);

    /// <summary>
    /// Returns whether a <see cref="RemoteRunCommand"/> has to wait. A shorter row is split only now that it is known
    /// to be moved, because its next edit makes it one record again.
    /// </summary>
    public bool DelaysRun(ShardForHolds shard, Request run, in RecordKey key, in RowView row) =>
        row.Large is not null && Applies(shard, key, row) && RemoteRunCommand.AsksForManifest(shard, run)
        && MustWait(shard, key);

    private static bool Applies(ShardForHolds shard, in RecordKey key, in RowView row) =>
        !row.IsChunked && IsWanted(shard, row.Kind, row.Length) && shard.Chunks.MayChunk(key);

    private bool MustWait(ShardCore shard, in RecordKey key)
    {
        ChunkOwner owner = shard.Rows.Chunks.OwnerOf(key);
        if (_hasBegun)
            return owner.IsCheckpointing;
        _hasBegun = true;
        if (!owner.IsCheckpointing && shard.Rows.Chunks.SpaceError is null && owner.Row is { } row)
            owner.Start(new RowCheckpoint(owner, row) { SplitsShortRow = true });
        return true;
    }
}
