using System.Buffers.Binary;
using Torc.Core.Cells.Chunks;

namespace Torc.Core.Cells.Large;

/// <summary>
/// A change of a <see cref="LargeRow"/> that is not made yet: elements, or bytes, that take the place of others, and what is to stand in front of them. It is written as the <see cref="Difference"/> of the two rows,
/// which the log and other copies get.
/// </summary>
public sealed class LargeEdit : LargeValue
{
    private const int HeaderBytes = 4;
    private const int PieceBytes = 12;
    private const int KeptBytesMax = 16 * 1024;

    /// <summary>A longer summary names changes under way, and most of them are in the one before.</summary>
    private const int ShortSummaryBytes = 64;

    private readonly LargeRow _row;
    private readonly ByteWriter _pieces = new(0), _summary = new(0), _difference = new(0), _all = new(0);
    private int _end, _lastPiece, _length, _count;

    internal LargeEdit(LargeRow row) => _row = row;

    public override int Count => _count;

    public override int Length => _summary.Length + _length;

    /// <summary>Of which it is a change.</summary>
    public LargeRow Row => _row;

    public override ChunkManifest? Parts => _row.Parts;

    public override ReadOnlySpan<byte> Whole
    {
        get
        {
            if (_all.Length == 0)
                Check.That(Torc.Base.Difference.TryApply(_row.Whole, Difference, _all));
            return _all.Written;
        }
    }

    /// <summary>From the row as it is to the one that it will be.</summary>
    public ReadOnlySpan<byte> Difference
    {
        get
        {
            if (_difference.Length == 0)
            {
                WriteSummary();
                _difference.Write(_pieces.Written);
                if (_end < _row.Content.Length)
                    WritePiece(_difference, _row.Summary.Length + _end, _row.Content.Length - _end, default);
            }
            return _difference.Written;
        }
    }

    /// <summary>Whether the <see cref="Difference"/> has at most so many bytes. This rarely has to encode it.</summary>
    public bool IsAtMost(int bytes) =>
        (_difference.Length == 0 && HeaderBytes + (2 * PieceBytes) + _summary.Length + _pieces.Length <= bytes)
        || Difference.Length <= bytes;

    /// <summary>The summary of the row that it makes.</summary>
    internal ReadOnlySpan<byte> Summary => _summary.Written;

    /// <summary>
    /// Reads the replacements from <see cref="Replace"/> in order, which is cheaper than encoding and decoding the
    /// <see cref="Difference"/>. Start with a position of 0.
    /// </summary>
    internal bool TryReadReplacement(ref int position, out int offset, out int removed, out ReadOnlySpan<byte> added)
    {
        ReadOnlySpan<byte> piece = _pieces.Written[position..];
        if (piece.IsEmpty)
        {
            offset = removed = 0;
            added = default;
            return false;
        }
        offset = CopyStartOf(piece) + BinaryPrimitives.ReadInt32LittleEndian(piece[sizeof(int)..]);
        added = piece.Slice(PieceBytes, BinaryPrimitives.ReadInt32LittleEndian(piece[(2 * sizeof(int))..]));
        ReadOnlySpan<byte> next = piece[(PieceBytes + added.Length)..];
        removed = (next.IsEmpty ? _end : CopyStartOf(next)) - offset;
        position += PieceBytes + added.Length;
        return true;
    }

    private int CopyStartOf(ReadOnlySpan<byte> piece) =>
        BinaryPrimitives.ReadInt32LittleEndian(piece) - _row.Summary.Length;

    /// <summary>Elements take the place of others, behind those that were replaced before.</summary>
    /// <param name="offset">In the row as it is.</param>
    /// <param name="removed">Bytes of elements that go.</param>
    /// <param name="added">Packed elements that come.</param>
    internal void Replace(int offset, int removed, ReadOnlySpan<byte> added)
    {
        Check.That(offset >= _end);
        if (offset == _end && _lastPiece >= 0)
        {
            Span<byte> length = _pieces.Patch(_lastPiece + PieceBytes - sizeof(int), sizeof(int));
            BinaryPrimitives.WriteInt32LittleEndian(length, BinaryPrimitives.ReadInt32LittleEndian(length) + added.Length);
            _pieces.Write(added);
        }
        else
        {
            _lastPiece = _pieces.Length;
            WritePiece(_pieces, _row.Summary.Length + _end, offset - _end, added);
        }
        _end = offset + removed;
        _length += added.Length - removed;
    }

    /// <summary>Like <see cref="Replace"/>, for an element of a list that is not packed yet.</summary>
    internal void InsertElement(int offset, ReadOnlySpan<byte> element)
    {
        ElementWriter.Bytes(_difference, element); // unused until the edit has ended
        Replace(offset, 0, _difference.Written);
        _difference.Clear();
    }

    internal void Begin()
    {
        _pieces.ClearAndKeep(KeptBytesMax);
        _summary.ClearAndKeep(KeptBytesMax);
        _difference.ClearAndKeep(KeptBytesMax);
        _all.ClearAndKeep(KeptBytesMax);
        (_end, _lastPiece, _length, _count) = (0, -1, _row.Content.Length, 0);
    }

    /// <summary>The row that it makes.</summary>
    /// <param name="version">Of the change.</param>
    /// <param name="deadlineMs">Of the key; 0: none.</param>
    /// <param name="count">Elements that there are then.</param>
    internal void End(Version version, long deadlineMs, int count)
    {
        _count = count;
        RowWriter.BeginValue(_summary, version, _row.Content.Kind, deadlineMs);
        if (_row.Content.Kind != RowKind.String)
            ElementWriter.Header(_summary, count);
    }

    /// <summary>The same, with the header of its value.</summary>
    internal void End(Version version, long deadlineMs, ReadOnlySpan<byte> header)
    {
        _count = LargeRow.CountOf(_row.Content.Kind, header);
        RowWriter.Value(_summary, version, _row.Content.Kind, header, deadlineMs);
    }

    /// <summary>The row that it makes.</summary>
    public void View(Version version, out RowView row) => row = new RowView(version, _summary.Written, this);

    /// <summary>The same row, naming changes (<see cref="RowChanges"/>).</summary>
    public void NameChanges(Version version, ReadOnlySpan<byte> changes, out RowView row)
    {
        View(version, out RowView before);
        using var summary = new ByteWriter(_summary.Length + changes.Length + 8);
        RowWriter.WithChanges(summary, before.WithoutElements, changes);
        _summary.Clear();
        _summary.Write(summary.Written);
        _difference.Clear();
        _all.ClearAndKeep(KeptBytesMax);
        View(version, out row);
    }

    /// <summary>Becomes a change that another copy has made.</summary>
    internal void Take(Version version, ReadOnlySpan<byte> difference, ReadOnlySpan<byte> summary, out RowView made)
    {
        Begin();
        _difference.Write(difference);
        _summary.Write(summary);
        _length = BinaryPrimitives.ReadInt32LittleEndian(difference) - summary.Length;
        View(version, out made);
        _count = LargeRow.CountOf(made.Kind, made.WithoutElements.Value);
    }

    protected override void WriteStub(ByteWriter stub)
    {
        Parts!.WriteStub(stub, _summary.Written, _length);
        _row.WriteForJournal(Difference, stub);
    }

    /// <summary>The length of the new row, and what makes its summary.</summary>
    private void WriteSummary()
    {
        if (_summary.Length > ShortSummaryBytes && Torc.Base.Difference.TryWrite(_row.Summary, _summary.Written, _summary.Length, _difference))
        {
            BinaryPrimitives.WriteInt32LittleEndian(_difference.Patch(0, sizeof(int)), Length);
            return;
        }
        _difference.Clear();
        _difference.WriteUInt32((uint)Length);
        WritePiece(_difference, 0, 0, _summary.Written);
    }

    private static void WritePiece(ByteWriter to, int from, int copied, ReadOnlySpan<byte> added)
    {
        to.WriteUInt32((uint)from);
        to.WriteUInt32((uint)copied);
        to.WriteUInt32((uint)added.Length);
        to.Write(added);
    }
}
