using Torc.Base;
using Torc.Storage.Edits;
using Torc.Storage.Large;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Recovery;

/// <summary>A key whose put record is followed by edits.</summary>
/// <param name="Put">The address that the directory has.</param>
/// <param name="LastEdit">The address of its last record.</param>
internal readonly record struct EditedKey(ulong Hash, long Put, long LastEdit);

/// <summary>
/// Makes the rows that the log has as a put and edits, in one walk through the segments from the oldest such put on. Each edit names the end of the record that it builds
/// on, so the walk needs no keys. A row that is large is made so at once: else each of its edits would copy all of it.
/// </summary>
internal sealed class EditReplay(SegmentTable segments, PartitionTable partitions, EditedRows edited, ILargeRowMaker? large, ulong logId, RecoveryReport report) : IDisposable
{
    private readonly Dictionary<long, Row> _byPut = [], _byEnd = []; // by address; by the log offset after their last record
    private readonly List<Row> _broken = [];
    private ByteWriter _next = new();

    public void Run(IReadOnlyList<EditedKey> keys)
    {
        if (keys.Count == 0)
            return;
        long from = long.MaxValue;
        foreach (EditedKey key in keys)
        {
            _byPut.Add(key.Put, new Row(key));
            from = Math.Min(from, segments.At(key.Put, out _).Sequence);
        }
        foreach (Segment segment in segments.Ordered)
        {
            if (segment.Sequence >= from)
                Walk(segment);
        }
        foreach (Row row in _byEnd.Values.Concat(_broken))
            Finish(row, from);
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
            long address = segments.AddressOf(segment, walker.Offset), end = segment.Base + walker.End;
            ReadOnlySpan<byte> own = RecordCodec.Row(walker.Record);
            if (walker.Header.Kind == RecordKind.Put)
            {
                if (!_byPut.Remove(address, out Row? put))
                    continue;
                put.Begin(walker.Header, RecordCodec.Key(walker.Record), own, end);
                put.Enlarge(large, walker.Header.Version);
                _byEnd[end] = put;
            }
            else if (own.Length >= EditCodec.HeaderBytes && _byEnd.Remove(EditCodec.BeforeEnd(own), out Row? row))
            {
                Edit(row, own, walker.Header, address, end);
            }
        }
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
            row.Enlarge(large, header.Version);
        }
        (row.Header, row.LastEdit, row.End) = (header, address, end);
        _byEnd[end] = row;
    }

    /// <summary>Where an edit cannot be read the key keeps what those before it made.</summary>
    private void Finish(Row row, long from)
    {
        if (row.LastEdit != row.Key.LastEdit)
            Report(row.Key);
        if (row.LastEdit < 0)
            return;
        ReadOnlySpan<byte> bytes = row.Bytes.Written;
        RecordHeader header = row.Header with { Kind = RecordKind.Put, RowLength = row.Large?.Summary.Length ?? bytes.Length };
        long address = row.Large is { } large ? edited.Large.Restore(large, header, row.Name, row.End, from) : edited.Restore(from, header, row.Name, bytes, row.End);
        PartitionState partition = partitions.GetOrAdd(header.Keyspace, header.Partition);
        Check.That(partition.Directory.Replace(row.Key.Hash, row.Key.Put, address));
        Segment before = segments.At(row.Key.Put, out int offset);
        partition.Remove(row.PutHeader.Flags, row.PutHeader.Size);
        partition.Add(header.Flags, header.Size, header.Version);
        before.RemoveLive(row.PutHeader.Size);
        before.MarkDead(offset);
        segments.At(address, out _).AddLive(header.Size);
    }

    /// <summary>Something that the key's row is made of cannot be read: this copy does not count as whole.</summary>
    private void Report(in EditedKey key)
    {
        Segment segment = segments.At(key.LastEdit, out int offset);
        segment.IsDamaged = true;
        report.Add(
            new Damage(FileNames.Segment(segment.Sequence), offset, "the base record of an edit cannot be read"));
    }

    private sealed class Row(EditedKey key)
    {
        public EditedKey Key => key;

        public RecordHeader PutHeader { get; private set; }

        /// <summary>Of the last record.</summary>
        public RecordHeader Header { get; set; }

        /// <summary>Its address; negative when there is none.</summary>
        public long LastEdit { get; set; } = -1;

        /// <summary>The log offset after the last record.</summary>
        public long End { get; set; }

        public byte[] Name { get; private set; } = [];

        public ByteWriter Bytes { get; set; } = null!; // from the put on

        /// <summary>The row, when it is not in <see cref="Bytes"/>.</summary>
        public ILargeRow? Large { get; private set; }

        private bool _staysWhole;

        public void Begin(in RecordHeader put, ReadOnlySpan<byte> name, ReadOnlySpan<byte> row, long end)
        {
            (PutHeader, Header, End, Name) = (put, put, end, name.ToArray());
            Bytes = new ByteWriter(row.Length);
            Bytes.Write(row);
        }

        public void Enlarge(ILargeRowMaker? maker, Unsigned128 version)
        {
            if (maker is null || _staysWhole || (Bytes.Length < maker.BytesMin && !maker.IsStub(Bytes.Written)) || !maker.IsFor(Header.Keyspace) || !maker.TryMake(version, Bytes.Written, out ILargeRow? large))
                return;
            Large = large;
            Bytes.ClearAndKeep(0);
        }

        /// <summary>False: the row is in one piece, and has to be changed there.</summary>
        public bool TryEditLarge(Unsigned128 version, ReadOnlySpan<byte> difference)
        {
            if (Large is null)
                return false;
            if (Large.Fits(version, difference))
            {
                Large.Apply(difference);
                return true;
            }
            // It was changed as one in one piece, and mostly is again.
            Large.CopyTo(Bytes.GetSpan(Large.Length));
            Bytes.Advance(Large.Length);
            Large = null;
            _staysWhole = true;
            return false;
        }
    }
}
