using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Passes a chunked value from one key to another key of its partition, on this replica, without copying it. The new
/// key gets the owner of the value's records (<see cref="OwnerTable"/>), and the row that is in memory. Loads and
/// checkpoints that are running continue under the new key.
/// </summary>
/// <remarks>
/// The caller has both keys locked until <see cref="End"/>, and replaces both of their rows. Garbage collection leaves
/// the owner alone in the meantime, because at times no row under its key refers to the value.
/// </remarks>
internal sealed class ValueHandover
{
    private readonly byte[] _origin, _destination;
    private LargeRow? _row;

    public ValueHandover(ChunkOwner owner, in RecordKey origin, in RecordKey destination)
    {
        Owner = owner;
        _origin = OwnerRecord.Encode(origin);
        _destination = OwnerRecord.Encode(destination);
        owner.Pin();
        Table.Relate(origin, owner);
        Table.Relate(destination, owner);
    }

    public RecordKey Origin => OwnerRecord.Decode(_origin, Owner.Partition);

    public RecordKey Destination => OwnerRecord.Decode(_destination, Owner.Partition);

    /// <summary>Whether the value's records belong to the new key.</summary>
    public bool IsAssigned => Table.Find(Destination) == Owner;

    public ChunkOwner Owner { get; }

    private ShardForChunks Shard => Owner.Shard;

    private OwnerTable Table => Shard.Chunks.Table;

    /// <summary>
    /// Takes the row from the old key, which keeps an unloaded copy, and turns it into the new key's row. Returns its
    /// manifest, or null if the row is not in memory or cannot be used. Call it before any owner is assigned.
    /// </summary>
    /// <param name="original">The version of the old key's row.</param>
    /// <param name="moved">The new key's row, with a manifest that a checkpoint may have outdated.</param>
    /// <param name="patch">The changes that the value gets as it moves, if any.</param>
    public byte[]? TakeRow(Version original, in RowView moved, ReadOnlySpan<byte> patch)
    {
        long addedBytes = ((LargeRow)moved.Large!).Summary.Length + patch.Length + _destination.Length;
        Shard.Store.Find(Origin, null, out RecordView record, out _);
        if (record.Large is not LargeCollection { Row: { Manifest: { } manifest } row } large
            || Version.FromNumber(record.Version) != original
            || manifest.EncodedBytes + addedBytes + ChunkedRows.RecordOverheadBytes > Shard.RecordBytesMax)
        {
            Shard.Paging.Scrub.Request(Owner.Partition); // finds the tree nodes of a later checkpoint
            return null;
        }
        large.Row = row.UnloadedCopy(original);
        Shard.Store.LargeRows.UpdateMemoryUsage(record.Location);
        row.Become(moved, patch);
        _row = row;
        return row.Encoded.ToArray();
    }

    /// <summary>
    /// Schedules the collection of the value that the new key has now, while the key still has that value's owner.
    /// Returns false if the row has to be read from disk first.
    /// </summary>
    public bool TryRetireOldValue(ColdRead? finished, out ColdRead? cold)
    {
        FindOutcome found = Shard.Store.Find(Destination, finished, out RecordView record, out cold);
        if (found == FindOutcome.Found && LocalRows.TryDecode(record, out RowView row))
            Shard.Chunks.OnReplaced(Destination, row.Large);
        return found != FindOutcome.Cold;
    }

    /// <summary>Returns false if the caller has to wait for storage and try again.</summary>
    public bool TryAssign(ColdRead? finished, out ColdRead? cold)
    {
        Shard.Store.ReservedSpace.IsUsingReservation = true;
        bool isAssigned = Table.TryAssign(Owner, Destination, finished, out cold);
        Shard.Store.ReservedSpace.IsUsingReservation = false;
        Shard.Paging.Handovers += isAssigned ? 1 : 0;
        return isAssigned;
    }

    /// <summary>Puts the row from <see cref="TakeRow"/> in place of its manifest, which has just been stored.</summary>
    public void InstallRow(Version version, bool isChanged)
    {
        RecordKey key = Destination;
        if (_row is not { } row || Shard.Store.Find(key, null, out RecordView record, out _) != FindOutcome.Found
            || Version.FromNumber(record.Version) != version)
            return;
        if (record.Large is null && Shard.Store.TryConvertToLarge(key, record))
            Shard.Store.Find(key, null, out record, out _);
        if (record.Large is not LargeCollection large || !large.Summary.SequenceEqual(row.Summary))
            return;
        large.Row = row;
        Shard.Chunks.NoteUse(key, large);
        Shard.Store.LargeRows.UpdateMemoryUsage(record.Location);
        if (isChanged)
            Shard.Chunks.Maintain(key, row);
    }

    public void End() => Owner.Unpin();
}
