using Torc.Base;
using Torc.Storage.Edits;
using Torc.Storage.Large;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>A key whose put record is followed by edits, which are records that store only a diff.</summary>
/// <param name="Put">The address of the put record, to which the key directory currently points.</param>
/// <param name="LastEdit">The address of the key's last edit.</param>
internal readonly record struct EditedKey(ulong Hash, long Put, long LastEdit);

/// <summary>
/// Rebuilds the rows that are logged as a put followed by edits, in one pass that starts at the segment of the oldest
/// such put. Each edit contains the end offset of its base record, so no keys need to be compared. A long row is
/// converted to an <see cref="ILargeRow"/> immediately, because each edit would otherwise copy the entire row.
/// </summary>
internal sealed class EditReplay(
    SegmentTable segments, PartitionTable partitions, EditedRows edited, StorageOptions options, ulong logId,
    RecoveryReport report) : IDisposable
{
    // Rows by the address of their put until it is read, and then by the end offset of their latest record.
    private readonly Dictionary<long, Row> _byPut = [], _byEnd = [];
    private readonly List<Row> _broken = [];
    private ByteWriter _next = new();

    public void Run(IReadOnlyList<EditedKey> keys)
    {
        if (keys.Count == 0)
            return;
        long oldestSequence = long.MaxValue;
        foreach (EditedKey key in keys)
        {
            _byPut.Add(key.Put, new Row(key));
            oldestSequence = Math.Min(oldestSequence, segments.SegmentAt(key.Put, out _).Sequence);
        }
        foreach (Segment segment in segments.InLogOrder)
        {
            if (segment.Sequence >= oldestSequence)
                Walk(segment);
        }
        foreach (Row row in _byEnd.Values.Concat(_broken))
            Finish(row, oldestSequence);
        foreach (Row row in _byPut.Values)
            Report(row.Key);
    }

    public void Dispose()
    {
        _next.Dispose();
        foreach (Row row in _byEnd.Values.Concat(_broken))
            row.Bytes.Dispose();
    }

    private void Walk(Segment segment)
    {
        report.ReadBytes += segment.End;
        using var walker = new FileWalker(segment.File!, segment.End, logId, segment.Sequence);
        for (WalkStep step = walker.Next(); step != WalkStep.End; step = walker.Next())
        {
            if (step != WalkStep.Record || walker.Header.Kind is not (RecordKind.Put or RecordKind.Edit))
                continue;
            long address = segments.AddressOf(segment, walker.Offset), end = segment.BaseOffset + walker.End;
            ReadOnlySpan<byte> payload = RecordCodec.Row(walker.Record);
            if (walker.Header.Kind == RecordKind.Put)
            {
                if (!_byPut.Remove(address, out Row? put))
                    continue;
                put.Begin(walker.Header, RecordCodec.Key(walker.Record), payload, end);
                put.ConvertIfLarge(options.LargeRows, walker.Header.Version);
                _byEnd[end] = put;
            }
            else if (payload.Length >= EditCodec.HeaderBytes && _byEnd.Remove(EditCodec.BaseEnd(payload), out Row? row))
            {
                Edit(row, payload, walker.Header, address, end);
            }
        }
        if (walker.HasReadError)
            UnreadableLogException.ThrowIfOnlyReplica(options, FileNames.Segment(segment.Sequence));
    }

    private void Edit(Row row, ReadOnlySpan<byte> edit, in RecordHeader header, long address, long end)
    {
        if (!row.TryEditLarge(header.Version, edit[EditCodec.HeaderBytes..]))
        {
            if (!EditCodec.TryApply(row.Bytes.Written, edit, _next))
            {
                _broken.Add(row);
                return;
            }
            (row.Bytes, _next) = (_next, row.Bytes);
            row.ConvertIfLarge(options.LargeRows, header.Version);
        }
        (row.Header, row.LastEdit, row.End) = (header, address, end);
        _byEnd[end] = row;
    }

    /// <summary>
    /// Installs the rebuilt row. If an edit was unreadable, the key keeps the result of the earlier edits.
    /// </summary>
    private void Finish(Row row, long oldestSequence)
    {
        if (row.LastEdit != row.Key.LastEdit)
            Report(row.Key);
        if (row.LastEdit < 0)
            return;
        ReadOnlySpan<byte> bytes = row.Bytes.Written;
        // A large row is kept as an object, and its record holds only a small placeholder (the summary).
        RecordHeader header = row.Header with { Kind = RecordKind.Put, RowLength = row.Large?.Summary.Length ?? bytes.Length };
        long address = row.Large is { } large
            ? edited.LargeRows.Restore(large, header, row.KeyBytes, row.End, oldestSequence)
            : edited.Restore(oldestSequence, header, row.KeyBytes, bytes, row.End);
        PartitionState partition = partitions.GetOrAdd(header.Keyspace, header.Partition);
        Check.That(partition.Directory.Replace(row.Key.Hash, row.Key.Put, address));
        Segment before = segments.SegmentAt(row.Key.Put, out int offset);
        partition.Remove(row.PutHeader.Flags, row.PutHeader.Size);
        partition.Add(header.Flags, header.Size, header.Version);
        before.RemoveLive(row.PutHeader.Size);
        before.MarkDead(offset);
        segments.SegmentAt(address, out _).AddLive(header.Size);
    }

    /// <summary>
    /// Reports that a record of the key is unreadable, so that this replica is not considered in sync.
    /// </summary>
    private void Report(in EditedKey key)
    {
        Segment segment = segments.SegmentAt(key.LastEdit, out int offset);
        segment.IsDamaged = true;
        report.Add(
            new Damage(FileNames.Segment(segment.Sequence), offset, "the base record of an edit cannot be read"));
    }

    private sealed class Row(EditedKey key)
    {
        public EditedKey Key => key;

        public RecordHeader PutHeader { get; private set; }

        /// <summary>The header of the last record that was applied.</summary>
        public RecordHeader Header { get; set; }

        /// <summary>The address of the last edit that was applied, or -1 if there is none.</summary>
        public long LastEdit { get; set; } = -1;

        /// <summary>The log offset after the last record.</summary>
        public long End { get; set; }

        public byte[] KeyBytes { get; private set; } = [];

        public ByteWriter Bytes { get; set; } = null!; // set when the put is read

        /// <summary>
        /// The row if it has been converted to a large row, in which case <see cref="Bytes"/> is empty.
        /// </summary>
        public ILargeRow? Large { get; private set; }

        private bool _staysSerialized;

        public void Begin(in RecordHeader put, ReadOnlySpan<byte> keyBytes, ReadOnlySpan<byte> row, long end)
        {
            (PutHeader, Header, End, KeyBytes) = (put, put, end, keyBytes.ToArray());
            Bytes = new ByteWriter(row.Length);
            Bytes.Write(row);
        }

        public void ConvertIfLarge(ILargeRowFactory? factory, Unsigned128 version)
        {
            // A manifest, which lists the chunks of a value, must become a large row however short it is.
            if (factory is null || _staysSerialized || (Bytes.Length < factory.BytesMin && !factory.IsManifest(Bytes.Written))
                || !factory.Supports(Header.Keyspace) || !factory.TryCreate(version, Bytes.Written, out ILargeRow? large))
                return;
            Large = large;
            Bytes.ClearAndTrim(0);
        }

        /// <summary>
        /// Applies a diff to the large row. Returns false if it must be applied to <see cref="Bytes"/> instead.
        /// </summary>
        public bool TryEditLarge(Unsigned128 version, ReadOnlySpan<byte> difference)
        {
            if (Large is null)
                return false;
            if (Large.CanApply(version, difference))
            {
                Large.Apply(difference);
                return true;
            }
            // The diff was made on the serialized row, as later ones probably were too, so switch back to that form.
            Large.CopyTo(Bytes.GetSpan(Large.Length));
            Bytes.Advance(Large.Length);
            Large = null;
            _staysSerialized = true;
            return false;
        }
    }
}
