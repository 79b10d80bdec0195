using System.Buffers.Binary;
using Torc.Core.Rows.Chunks;

namespace Torc.Core.Rows.Large;

/// <summary>
/// A pending change to a <see cref="LargeRow"/>: byte ranges to replace in its content, and its new summary (the
/// encoded row without its content). The log and the other replicas receive the edit as a <see cref="Difference"/>,
/// which is a list of pieces that each copy a range of the old row and then add new bytes.
/// </summary>
public sealed class LargeEdit : LargeValue
{
    private const int HeaderBytes = 4;
    private const int PieceBytesMax = (2 * WideNumber.BytesMax) + sizeof(int);
    private const int KeptBytesMax = 16 * 1024;

    /// <summary>
    /// A summary longer than this is diffed instead of copied. Its length comes from the IDs of recent requests, which
    /// the row records to detect retries, and most of them are also in the previous summary.
    /// </summary>
    private const int ShortSummaryBytes = 64;

    private readonly LargeRow _row;
    private readonly ByteWriter _pieces = new(0), _summary = new(0), _difference = new(0), _flattened = new(0);
    private long _end, _length; // the old offset at which the last replacement ends, and the new content length
    private int _addedAt, _count; // _addedAt: the offset of the last piece's new bytes in _pieces, or -1

    internal LargeEdit(LargeRow row) => _row = row;

    public override int Count => _count;

    public override long Length => _summary.Length + _length;

    /// <summary>Whether the elements take more bytes after the edit.</summary>
    public bool Grows => _length > _row.Content.Length;

    /// <summary>The number of separate ranges that the edit changes.</summary>
    public int SpliceCount { get; private set; }

    /// <summary>
    /// The number of expired hash fields that the edit removes, and the time by which they have expired. Only the node
    /// that has run the command knows them.
    /// </summary>
    public (int Fields, long UpToMs) Expired { get; internal set; }

    /// <summary>The row that the edit applies to.</summary>
    public LargeRow Row => _row;

    public override ChunkManifest? Manifest => _row.Manifest;

    public override ReadOnlySpan<byte> Flattened
    {
        get
        {
            if (_flattened.Length == 0)
                Check.That(Torc.Base.Difference.TryApply(_row.Flattened, Difference, _flattened));
            return _flattened.Written;
        }
    }

    /// <summary>The binary diff from the current row to the edited row.</summary>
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

    /// <summary>
    /// Whether the <see cref="Difference"/> fits in the given size. An upper bound usually avoids encoding it.
    /// </summary>
    public bool DifferenceFitsIn(int bytes) =>
        (_difference.Length == 0 && HeaderBytes + (2 * PieceBytesMax) + _summary.Length + _pieces.Length <= bytes)
        || Difference.Length <= bytes;

    /// <summary>The summary of the edited row.</summary>
    internal ReadOnlySpan<byte> Summary => _summary.Written;

    /// <summary>
    /// Reads the replacements from <see cref="Replace"/> in order, which is cheaper than encoding and decoding the
    /// <see cref="Difference"/>. Start with a position of 0.
    /// </summary>
    internal bool TryReadReplacement(ref int position, out long offset, out long removed, out ReadOnlySpan<byte> added)
    {
        ReadOnlySpan<byte> rest = _pieces.Written[position..];
        bool hasPiece = DifferenceReader.TryReadPiece(ref rest, out long from, out long copied, out added);
        position = _pieces.Length - rest.Length;
        offset = from + copied - _row.Summary.Length;
        removed = (rest.IsEmpty ? _end : WideNumber.Read(ref rest) - _row.Summary.Length) - offset;
        return hasPiece;
    }

    /// <summary>Replaces a range of the content. Ranges must be replaced in ascending order.</summary>
    /// <param name="offset">The offset in the unedited content.</param>
    /// <param name="removed">The number of bytes to remove.</param>
    /// <param name="added">The packed elements to insert.</param>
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
            SpliceCount++;
        }
        _end = offset + removed;
        _length += added.Length - removed;
    }

    /// <summary>Like <see cref="Replace"/>, for an element of a list that is not packed yet.</summary>
    internal void InsertElement(long offset, ReadOnlySpan<byte> element)
    {
        ElementWriter.WriteBytes(_difference, element); // _difference is free as scratch space until the edit ends
        Replace(offset, 0, _difference.Written);
        _difference.Clear();
    }

    internal void Begin()
    {
        _pieces.ClearAndTrim(KeptBytesMax);
        _summary.ClearAndTrim(KeptBytesMax);
        _difference.ClearAndTrim(KeptBytesMax);
        _flattened.ClearAndTrim(KeptBytesMax);
        (_end, _addedAt, _length, _count) = (0, -1, _row.Content.Length, 0);
        SpliceCount = 0;
        Expired = default;
    }

    /// <summary>Finishes the edit by writing the new summary.</summary>
    /// <param name="version">The version of the write.</param>
    /// <param name="expiryMs">The key's expiry time, or 0 for none.</param>
    /// <param name="count">The number of elements after the edit.</param>
    internal void End(Version version, long expiryMs, int count)
    {
        _count = count;
        RowWriter.BeginValue(_summary, version, _row.Content.Kind, expiryMs);
        if (_row.Content is ElementContent { IsOrderedByName: true })
            NameOrder.WriteHeader(_summary, count);
        else if (_row.Content.Kind != RowKind.String)
            ElementWriter.WriteHeader(_summary, count);
    }

    /// <summary>Finishes the edit by writing a new summary with the given value header.</summary>
    internal void End(Version version, long expiryMs, ReadOnlySpan<byte> header)
    {
        _count = LargeRow.CountOf(_row.Content.Kind, header);
        RowWriter.Value(_summary, version, _row.Content.Kind, header, expiryMs);
    }

    /// <summary>
    /// Appends the edited value. Unlike <see cref="Flattened"/>, it does not read the ranges that the edit removes. The
    /// row must be loaded.
    /// </summary>
    public void WriteValue(ByteWriter to)
    {
        to.Write(LargeRow.HeaderIn(Summary));
        long start = 0;
        for (var pieces = new DifferenceReader(Difference, _row.Summary); pieces.MoveNext(_row.Content.Length);)
        {
            CopyUpTo(pieces.Offset);
            to.Write(pieces.Added);
            start = pieces.Offset + pieces.Removed;
        }
        CopyUpTo(_row.Content.Length);

        void CopyUpTo(long end)
        {
            int length = checked((int)(end - start));
            _row.Content.CopyTo(start, to.GetSpan(length)[..length]);
            to.Advance(length);
        }
    }

    /// <summary>Returns a view of the edited row.</summary>
    public void View(Version version, out RowView row) => row = new RowView(version, _summary.Written, this);

    /// <summary>Adds request IDs (<see cref="RowRequestIds"/>) to the edited row, and returns a view of it.</summary>
    public void AddRequestIds(Version version, ReadOnlySpan<byte> requestIds, out RowView row)
    {
        View(version, out RowView before);
        using var summary = new ByteWriter(_summary.Length + requestIds.Length + 8);
        RowWriter.WithRequestIds(summary, before.WithoutElements, requestIds);
        _summary.Clear();
        _summary.Write(summary.Written);
        _difference.Clear();
        _flattened.ClearAndTrim(KeptBytesMax);
        View(version, out row);
    }

    /// <summary>Initializes the edit from a difference that another replica has sent.</summary>
    internal void Load(
        Version version, ReadOnlySpan<byte> difference, ReadOnlySpan<byte> summary, long length, out RowView edited)
    {
        Begin();
        _difference.Write(difference);
        _summary.Write(summary);
        _length = length - summary.Length;
        View(version, out edited);
        _count = LargeRow.CountOf(edited.Kind, edited.WithoutElements.Value);
    }

    /// <summary>A difference begins with the low 31 bits of the new row's length.</summary>
    internal static int LengthField(long length) => (int)(length & int.MaxValue);

    /// <summary>
    /// Writes the list of the row's stored chunks and its journal of later changes, including this edit.
    /// </summary>
    protected override void WriteManifest(ByteWriter to)
    {
        Manifest!.WriteManifest(to, _summary.Written, _length);
        _row.WriteForJournal(Difference, to);
    }

    /// <summary>
    /// Writes the start of the difference: the new row's length, and the pieces that build its summary.
    /// </summary>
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
