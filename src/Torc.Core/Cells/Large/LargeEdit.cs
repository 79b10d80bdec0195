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
    private const int PieceBytesMax = (2 * WideNumber.BytesMax) + sizeof(int);
    private const int KeptBytesMax = 16 * 1024;

    /// <summary>A longer summary names changes under way, and most of them are in the one before.</summary>
    private const int ShortSummaryBytes = 64;

    private readonly LargeRow _row;
    private readonly ByteWriter _pieces = new(0), _summary = new(0), _difference = new(0), _all = new(0);
    private long _end, _length;
    private int _addedAt, _count; // where the bytes of the last piece begin, or -1

    internal LargeEdit(LargeRow row) => _row = row;

    public override int Count => _count;

    public override long Length => _summary.Length + _length;

    /// <summary>Whether the elements take more bytes after the edit.</summary>
    public bool Grows => _length > _row.Content.Length;

    /// <summary>The number of separate places that it changes.</summary>
    public int Splices { get; private set; }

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
        (_difference.Length == 0 && HeaderBytes + (2 * PieceBytesMax) + _summary.Length + _pieces.Length <= bytes)
        || Difference.Length <= bytes;

    /// <summary>The summary of the row that it makes.</summary>
    internal ReadOnlySpan<byte> Summary => _summary.Written;

    /// <summary>
    /// Reads the replacements from <see cref="Replace"/> in order, which is cheaper than encoding and decoding the
    /// <see cref="Difference"/>. Start with a position of 0.
    /// </summary>
    internal bool TryReadReplacement(ref int position, out long offset, out long removed, out ReadOnlySpan<byte> added)
    {
        ReadOnlySpan<byte> rest = _pieces.Written[position..];
        bool isThere = LargePieces.TryReadPiece(ref rest, out long from, out long copied, out added);
        position = _pieces.Length - rest.Length;
        offset = from + copied - _row.Summary.Length;
        removed = (rest.IsEmpty ? _end : WideNumber.Read(ref rest) - _row.Summary.Length) - offset;
        return isThere;
    }

    /// <summary>Elements take the place of others, behind those that were replaced before.</summary>
    /// <param name="offset">In the row as it is.</param>
    /// <param name="removed">Bytes of elements that go.</param>
    /// <param name="added">Packed elements that come.</param>
    internal void Replace(long offset, long removed, ReadOnlySpan<byte> added)
    {
        Check.That(offset >= _end);
        if (offset == _end && _addedAt >= 0)
        {
            Span<byte> length = _pieces.Patch(_addedAt - sizeof(int), sizeof(int));
            BinaryPrimitives.WriteInt32LittleEndian(length, BinaryPrimitives.ReadInt32LittleEndian(length) + added.Length);
            _pieces.Write(added);
        }
        else
        {
            WritePiece(_pieces, _row.Summary.Length + _end, offset - _end, added);
            _addedAt = _pieces.Length - added.Length;
            Splices++;
        }
        _end = offset + removed;
        _length += added.Length - removed;
    }

    /// <summary>Like <see cref="Replace"/>, for an element of a list that is not packed yet.</summary>
    internal void InsertElement(long offset, ReadOnlySpan<byte> element)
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
        (_end, _addedAt, _length, _count) = (0, -1, _row.Content.Length, 0);
        Splices = 0;
    }

    /// <summary>The row that it makes.</summary>
    /// <param name="version">Of the change.</param>
    /// <param name="deadlineMs">Of the key; 0: none.</param>
    /// <param name="count">Elements that there are then.</param>
    internal void End(Version version, long deadlineMs, int count)
    {
        _count = count;
        RowWriter.BeginValue(_summary, version, _row.Content.Kind, deadlineMs);
        if (_row.Content is ElementContent { IsOrderedByName: true })
            NameOrder.WriteHeader(_summary, count);
        else if (_row.Content.Kind != RowKind.String)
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
    internal void Take(
        Version version, ReadOnlySpan<byte> difference, ReadOnlySpan<byte> summary, long length, out RowView made)
    {
        Begin();
        _difference.Write(difference);
        _summary.Write(summary);
        _length = length - summary.Length;
        View(version, out made);
        _count = LargeRow.CountOf(made.Kind, made.WithoutElements.Value);
    }

    /// <summary>A difference begins with the low 31 bits of the new row's length.</summary>
    internal static int LengthField(long length) => (int)(length & int.MaxValue);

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
            BinaryPrimitives.WriteInt32LittleEndian(_difference.Patch(0, sizeof(int)), LengthField(Length));
            return;
        }
        _difference.Clear();
        _difference.WriteUInt32((uint)LengthField(Length));
        WritePiece(_difference, 0, 0, _summary.Written);
    }

    private static void WritePiece(ByteWriter to, long from, long copied, ReadOnlySpan<byte> added)
    {
        to.WriteWide(from);
        to.WriteWide(copied);
        to.WriteUInt32((uint)added.Length);
        to.Write(added);
    }
}
