using System.Buffers.Binary;
using Torc.Base;
using Torc.Storage.Edits;
using Torc.Storage.Log;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Large;

/// <summary>
/// The rows that are kept in a form of their own (<see cref="ILargeRow"/>). A change appends an edit to the log, and touches little of the row. The whole row is written again when the log has gone on, so that
/// the segments which recovery would need can go (<see cref="LargeRowSettler"/>).
/// </summary>
/// <remarks>Why not a record for each element: the log would have more than twice as much for a change, memory too, and repair, units and deletes would need a second way.</remarks>
internal sealed class LargeRows(StorageOptions options, SegmentTable segments, PartitionTable partitions, MemoryLimit limit) : IDisposable
{
    /// <summary>So many segments are kept for a row at least before it is written again.</summary>
    private const int SegmentsMin = 4;

    private const int SpanOfRows = 4;

    /// <summary>An edit above this part of its row is not worth it.</summary>
    private const int EditOneIn = 4;

    /// <summary>When their memory is full, a row takes the place of another at one use in so many: one that is read once would cost the log a whole row.</summary>
    private const int AdmittedOneIn = 16;

    private readonly ByteWriter _buffer = new();
    private readonly List<LargeRecord> _dropped = [];
    private long _oldestFrom = long.MaxValue;
    private bool _isOldestKnown = true;
    private uint _notAdmitted;
    private int _rested;

    public List<LargeRecord> All { get; } = [];

    /// <summary>Memory that all take.</summary>
    public long Bytes { get; private set; }

    /// <summary>See <see cref="MemoryLimit.LargeBytesMax"/>.</summary>
    public long BytesMax => limit.LargeBytesMax;

    /// <summary>See <see cref="LargeRowMemory.IsReleasing"/>.</summary>
    public bool IsReleasing { get; set; }

    /// <summary>Edits written since the start.</summary>
    public long EditsTotal { get; private set; }

    /// <summary>
    /// How far the log may go on before a row is written again. All of them take as many segments as they have bytes, and half as many more where they do not fill one:
    /// with less than that they would be written for ever. What is written again is to stay a small part of the log.
    /// </summary>
    public long SegmentsMax => Math.Max(SegmentsMin, SpanOfRows * Bytes / options.SegmentBytes);

    private bool IsMemoryOnly => options.Mode == StorageMode.Memory;

    /// <summary>The least <see cref="LargeRecord.From"/>. Asked for each segment, while there may be many thousand rows.</summary>
    public long OldestFrom
    {
        get
        {
            if (!_isOldestKnown)
                (_oldestFrom, _isOldestKnown) = (All.Count == 0 ? long.MaxValue : All.Min(static record => record.From), true);
            return _oldestFrom;
        }
    }

    /// <summary>Recovery needs what lies in the segment.</summary>
    public bool Needs(Segment segment) => !IsMemoryOnly && segment.Sequence >= OldestFrom;

    /// <summary>Makes a row large. False: it stays where it is.</summary>
    /// <param name="log">That has the row.</param>
    /// <param name="key">Of the row.</param>
    /// <param name="found">Its record.</param>
    /// <param name="edited">Which may have the row now.</param>
    /// <param name="isForPaging">
    /// The row is about to leave memory, so the record may be on disk, and the large rows may be at their limit.
    /// </param>
    public bool TryTake(LogTail log, in RecordKey key, in RecordView found, EditedRows edited, bool isForPaging)
    {
        RecordPlace place = found.Place;
        if (place.Segment is not { Large: null } segment || !segments.HasFreeSlot)
            return false;
        bool isWanted = isForPaging || segment.Holds(segments.OffsetOf(place.Address));
        if (!options.LargeRows!.IsStub(found.Row) && !(isWanted && Admits(found.Row.Length, isForPaging)))
            return false;
        if ((!IsMemoryOnly && log.Active is not { TakesEdits: true }) || !options.LargeRows.TryMake(found.Version, found.Row, out ILargeRow? row))
            return false;
        int offset = segments.OffsetOf(place.Address);
        var header = new RecordHeader(RecordKind.Put, place.Flags, key.Keyspace, key.Partition, found.Version, key.Key.Length, row.Summary.Length);
        LargeRecord record = Add(row, header, key.Key, segment.LogEndOf(offset, place.Size), edited.NeededBy(segment));
        place.Partition!.Remove(place.Flags, place.Size);
        place.Partition.Add(place.Flags, header.Size, found.Version);
        segment.RemoveLive(place.Size);
        segment.MarkDead(offset);
        segment.AddUnread(place.Size);
        record.Segment.AddLive(header.Size);
        Check.That(place.Partition.Directory.Replace(key.Hash, place.Address, record.Address));
        return true;
    }

    /// <summary>A row that is about to outgrow a record can do so only as a large one, however short memory is.</summary>
    private bool Admits(int rowBytes, bool isForPaging) => rowBytes >= options.LargeRows!.BytesMin
        && (rowBytes > options.RecordBytesMax / 2 || (rowBytes <= BytesMax / 2 && limit.Heap.HasRoomFor(rowBytes)
            && (IsMemoryOnly || isForPaging || Bytes + rowBytes <= BytesMax || ++_notAdmitted % AdmittedOneIn == 0)));

    /// <summary>Recovery found edits of a large row: keeps it as if they had just been made.</summary>
    public long Restore(ILargeRow row, in RecordHeader header, ReadOnlySpan<byte> key, long logEnd, long from)
    {
        LargeRecord record = Add(row, header with { RowLength = row.Summary.Length }, key, logEnd, from);
        record.EditedBytes = row.Length; // how many there are was not counted
        return record.Address;
    }

    /// <summary>Makes a change, and writes it to the log. Anything but <see cref="PutOutcome.Done"/>: nothing has happened.</summary>
    /// <param name="log">That takes it.</param>
    /// <param name="place">Of its record.</param>
    /// <param name="flags">Of the new row.</param>
    /// <param name="version">Of the new row.</param>
    /// <param name="difference">Between the rows.</param>
    /// <param name="isElsewhere">The change may use the memory that is reserved for deletes.</param>
    public PutOutcome Edit(
        LogTail log, in RecordPlace place, RecordFlags flags, Unsigned128 version, ReadOnlySpan<byte> difference,
        bool isElsewhere)
    {
        LargeRecord record = place.Segment!.Large!;
        ReadOnlySpan<byte> old = record.Bytes(out RecordHeader header);
        ReadOnlySpan<byte> key = RecordCodec.Key(old);
        int length = record.Row.IsStub ? record.Row.Length + difference.Length : BinaryPrimitives.ReadInt32LittleEndian(difference);
        long size = RecordCodec.SizeOf(key.Length, length);
        if (size > options.RecordBytesMax)
            return PutOutcome.TooLarge;
        bool lacksHeap = isElsewhere ? limit.Heap.IsOverrun : limit.Heap.IsFull;
        if (lacksHeap && length > record.Row.Length && !log.Space.IsSpending)
            return limit.HeapRefusal;
        AppendUse use = IsMemoryOnly && (isElsewhere || length <= record.Row.Length) ? AppendUse.Delete : AppendUse.Put;
        header = header with { Flags = flags, Version = version, RowLength = EditCodec.HeaderBytes + difference.Length };
        bool isEdit = !IsMemoryOnly && (record.Row.IsStub || difference.Length < length / EditOneIn);
        PutOutcome outcome = log.Reserve(IsMemoryOnly ? difference.Length : isEdit ? header.Size : (int)size, use);
        if (outcome != PutOutcome.Done)
            return outcome;
        if (isEdit)
        {
            Check.That(log.Active!.TakesEdits); // as all that are made since the row was kept
            _buffer.Clear();
            _buffer.WriteInt64(record.LogEnd);
            _buffer.Write(difference);
            log.Append(header with { Kind = RecordKind.Edit }, key, _buffer.Written);
            record.EditedBytes += header.Size;
            EditsTotal++;
        }
        record.Row.Apply(difference);
        if (!isEdit && !IsMemoryOnly)
            WriteWhole(log, record, header, key, letsGo: false);
        header = header with { Kind = RecordKind.Put, RowLength = record.Row.Summary.Length };
        record.Write(header, key, log.AppendedOffset);
        place.Partition!.Remove(place.Flags, place.Size);
        place.Partition.Add(flags, header.Size, version);
        record.Segment.RemoveLive(place.Size);
        record.Segment.AddLive(header.Size);
        Count(record);
        return PutOutcome.Done;
    }

    /// <summary>Makes room in the log for all of a row. A stub may be too long for that, until its owner has made it shorter.</summary>
    public PutOutcome Reserve(LogTail log, LargeRecord record, AppendUse use)
    {
        record.Bytes(out RecordHeader header);
        long size = RecordCodec.SizeOf(header.KeyLength, record.Row.Length);
        return size > options.RecordBytesMax ? PutOutcome.TooLarge : IsMemoryOnly ? PutOutcome.Done : log.Reserve((int)size, use);
    }

    /// <summary>Writes a row whole that stays large, and counts its memory anew.</summary>
    public PutOutcome Rewrite(LogTail log, LargeRecord record, AppendUse use)
    {
        Count(record);
        PutOutcome outcome = Reserve(log, record, use);
        if (outcome != PutOutcome.Done || IsMemoryOnly)
            return outcome;
        ReadOnlySpan<byte> key = RecordCodec.Key(record.Bytes(out RecordHeader header));
        WriteWhole(log, record, header, key, letsGo: false);
        record.Write(header, key, log.AppendedOffset);
        return outcome;
    }

    /// <summary>Writes a row whole to the log, which has room; gives the address.</summary>
    /// <param name="log">That takes it.</param>
    /// <param name="record">Of the row.</param>
    /// <param name="header">Of a record of the row.</param>
    /// <param name="key">Of the record.</param>
    /// <param name="letsGo">It is to be read there from now on.</param>
    private long WriteWhole(
        LogTail log, LargeRecord record, in RecordHeader header, ReadOnlySpan<byte> key, bool letsGo)
    {
        RecordHeader whole = header with { Kind = RecordKind.Put, RowLength = record.Row.Length };
        long address = log.AppendLarge(whole, key, record.Row);
        if (!letsGo)
        {
            log.Active!.MarkDead(segments.OffsetOf(address));
            log.Active.AddUnread(whole.Size);
        }
        Leave(record);
        record.From = log.Active!.Sequence;
        record.EditedBytes = 0;
        return address;
    }

    /// <summary>Lets the next row rest (<see cref="ILargeRow.Rest"/>).</summary>
    public void RestNext()
    {
        if (All.Count == 0)
            return;
        _rested = _rested + 1 < All.Count ? _rested + 1 : 0;
        All[_rested].Row.Rest();
        Count(All[_rested]);
    }

    /// <summary>Another record took the place of a row.</summary>
    public void Remove(LargeRecord record)
    {
        Unlist(record);
        Bytes -= record.CountedBytes;
        segments.NoteLarge(-record.CountedBytes);
        record.Dispose();
    }

    /// <summary>A partition is dropped. Its directory may name the places for a while.</summary>
    public void Drop(byte keyspace, ushort partition)
    {
        for (int index = All.Count - 1; index >= 0; index--)
        {
            LargeRecord record = All[index];
            record.Bytes(out RecordHeader header);
            if (header.Keyspace != keyspace || header.Partition != partition)
                continue;
            Unlist(record);
            _dropped.Add(record);
        }
    }

    /// <summary>No directory of a dropped partition is left.</summary>
    public void ReleaseDropped()
    {
        foreach (LargeRecord record in _dropped)
        {
            Enlist(record);
            Remove(record);
        }
        _dropped.Clear();
    }

    public bool Has(LargeRecord record) => record.Index < All.Count && All[record.Index] == record;

    /// <summary>Writes a row whole to the log, which must have room, and drops it from memory.</summary>
    public void Unload(LogTail log, LargeRecord record)
    {
        ReadOnlySpan<byte> key = RecordCodec.Key(record.Bytes(out RecordHeader header));
        long address = WriteWhole(log, record, header, key, letsGo: true);
        PartitionState partition = partitions.Get(header.Keyspace, header.Partition)!;
        long size = RecordCodec.SizeOf(key.Length, record.Row.Length);
        Check.That(partition.Directory.Replace(StableHash.Hash64(key), record.Address, address));
        partition.Remove(header.Flags, header.Size);
        partition.Add(header.Flags, size, header.Version);
        segments.At(address, out _).AddLive(size);
        Remove(record);
    }

    public void Dispose()
    {
        ReleaseDropped();
        foreach (LargeRecord record in All)
            record.Dispose();
        All.Clear();
        _buffer.Dispose();
    }

    private LargeRecord Add(ILargeRow row, in RecordHeader header, ReadOnlySpan<byte> key, long logEnd, long from)
    {
        var record = new LargeRecord(segments, row, header, key, logEnd, from);
        Enlist(record);
        _oldestFrom = Math.Min(_oldestFrom, from);
        Count(record);
        return record;
    }

    private void Enlist(LargeRecord record)
    {
        record.Index = All.Count;
        All.Add(record);
    }

    private void Unlist(LargeRecord record)
    {
        All[^1].Index = record.Index;
        All[record.Index] = All[^1];
        All.RemoveAt(All.Count - 1);
        Leave(record);
    }

    /// <summary>The row needs its segment no longer.</summary>
    private void Leave(LargeRecord record) => _isOldestKnown &= record.From != _oldestFrom;

    public void Count(LargeRecord record)
    {
        long bytes = record.Row.MemoryBytes;
        segments.NoteLarge(bytes - record.CountedBytes);
        Bytes += bytes - record.CountedBytes;
        record.CountedBytes = bytes;
    }
}
