using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Log;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Edits;

/// <summary>
/// Lets a change of a large row write only what differs to the log. Such a record, an edit, is read by recovery alone: the whole row is kept in memory here, and the
/// directory names that. A segment in which an edit, or the put that it builds on, lies is not compacted. So that this does not last, rows are written whole again
/// when the memory is full or the log has gone on (<see cref="RowSettler"/>), while another part takes new ones.
/// </summary>
/// <remarks>Why not merge edits at reads: each read would pay for it. Here a row is small enough to be copied in memory; for those that are not see <see cref="LargeRows"/>.</remarks>
internal sealed class EditedRows(StorageOptions options, SegmentTable segments, LargeRows large) : IDisposable
{
    /// <summary>An edit above this part of its row is not worth it.</summary>
    private const int EditOneIn = 4;

    /// <summary>So many segments are kept for edits at most, and as many again while rows are written whole.</summary>
    private const int SegmentsMax = 4;

    private readonly ByteWriter _edit = new();
    private EditedPart? _current;

    /// <summary>Rows that are not even copied in memory.</summary>
    public LargeRows Large => large;

    /// <summary>Parts that take no more edits, oldest first.</summary>
    public List<EditedPart> Former { get; } = [];

    /// <summary>Edits written since the start.</summary>
    public long Total { get; private set; }

    public long LiveBytes => (_current?.Segment.LiveBytes ?? 0) + Former.Sum(static part => part.Segment.LiveBytes);

    private int PartBytes => (int)Math.Min(options.EditedBytesMax, options.SegmentBytes);

    /// <summary>Edits need what lies in the segment.</summary>
    public bool Needs(Segment segment)
    {
        if (segment.Sequence >= _current?.From)
            return true;
        foreach (EditedPart part in Former)
        {
            if (segment.Sequence >= part.From)
                return true;
        }
        return large.Needs(segment);
    }

    /// <summary>The sequence of the oldest segment that recovery needs for a record that lies in a segment.</summary>
    public long NeededBy(Segment segment) =>
        !segment.IsLoose ? segment.Sequence : segment == _current?.Segment ? _current.From : Former.Find(part => part.Segment == segment)!.From;

    /// <summary>Puts a row by writing an edit to the log. False: it has to be written whole, and nothing has happened.</summary>
    /// <param name="log">Which takes the edit.</param>
    /// <param name="old">Where the key's record is.</param>
    /// <param name="header">Of the put record.</param>
    /// <param name="key">Of the record.</param>
    /// <param name="row">The new one.</param>
    /// <param name="use">Of the log.</param>
    /// <param name="outcome">Anything but <see cref="PutOutcome.Done"/>: the log does not take it now.</param>
    /// <param name="address">Where the row is now.</param>
    public bool TryPut(LogTail log, in RecordPlace old, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, AppendUse use, out PutOutcome outcome, out long address)
    {
        outcome = PutOutcome.Done;
        address = old.Address;
        if (row.Length < options.EditedRowBytesMin || old.Segment is not { IsResident: true, Large: null } segment || log.Active is not { TakesEdits: true } || !IsRecent(segment, log.Active))
            return false;
        if (options.LargeRows?.IsStub(row) == true || !segment.Holds(segments.OffsetOf(old.Address)))
            return false; // recovery takes a stub's edits for those of what it stands for
        int offset = segments.OffsetOf(old.Address);
        ReadOnlySpan<byte> before = RecordCodec.Row(segment.Bytes(offset, old.Size));
        if (!EditCodec.TryWrite(before, row, segment.LogEndOf(offset, old.Size), row.Length / EditOneIn, _edit))
            return false;
        outcome = log.Reserve((int)RecordCodec.SizeOf(key.Length, _edit.Length), use);
        if (outcome != PutOutcome.Done)
            return true;
        if (!log.Active.TakesEdits)
            return false; // made before edits were allowed
        EditedPart part = _current ??= new EditedPart(segments, PartBytes, segment.Sequence); // the log may have gone on to the next segment just now
        if (!part.TryPlace(segment == part.Segment ? offset : 0, header.Size, out int place))
        {
            Retire();
            return false;
        }
        log.Append(header with { Kind = RecordKind.Edit, RowLength = _edit.Length }, key, _edit.Written);
        part.Write(place, header, key, row, log.AppendedOffset);
        address = segments.AddressOf(part.Segment, place);
        Total++;
        return true;
    }

    /// <summary>Recovery found edits: keeps what came of them as if they had just been made.</summary>
    /// <param name="from">The sequence of the oldest segment that these edits need.</param>
    /// <param name="header">Of the put record that the edits come to.</param>
    /// <param name="key">Of the record.</param>
    /// <param name="row">Of the record.</param>
    /// <param name="logEnd">The log offset after the last edit.</param>
    public long Restore(long from, in RecordHeader header, ReadOnlySpan<byte> key, ReadOnlySpan<byte> row, long logEnd)
    {
        if (Former.Count == 0 || !Former[^1].TryPlace(0, header.Size, out int offset))
        {
            Former.Add(new EditedPart(segments, Math.Max(PartBytes, EditedPart.PlaceHeaderBytes + (header.Size * 2)), from));
            Check.That(Former[^1].TryPlace(0, header.Size, out offset));
        }
        Former[^1].Write(offset, header, key, row, logEnd);
        return segments.AddressOf(Former[^1].Segment, offset);
    }

    /// <summary>The part that takes edits takes no more, so that the segments that it needs can go.</summary>
    public void Retire()
    {
        if (_current == null || Former.Count > 0)
            return;
        Former.Add(_current);
        _current = null;
    }

    public void Dispose()
    {
        _current?.Dispose();
        _current = null;
        foreach (EditedPart part in Former)
            part.Dispose();
        Former.Clear();
        large.Dispose();
        _edit.Dispose();
    }

    /// <summary>An edit may build on a record of the segment.</summary>
    private bool IsRecent(Segment segment, Segment active)
    {
        if (_current != null && active.Sequence - _current.From >= SegmentsMax)
            Retire();
        if (_current == null)
            return segment == active && Former.Count == 0 && segments.HasFreeSlot;
        return segment == _current.Segment || (!segment.IsLoose && segment.Sequence >= _current.From);
    }
}
