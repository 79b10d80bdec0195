using System.Buffers.Binary;
using Torc.Core.Rows.Streams;

namespace Torc.Core.Rows.Large;

/// <summary>
/// Describes a change to a value, independently of the row's version, expiry time and request IDs. It applies to both a
/// contiguous row and a <see cref="LargeRow"/>.
/// <code>
///  patch    length of the splices u32 | splices | the new header
///  splice   offset | bytes removed | length u32 | bytes added    the first two are u32, or wider from 2 GB on
/// </code>
/// The header is the part of a value before its elements or blocks. Offsets are in ascending order, and are relative to
/// the end of the header in the old value.
/// </summary>
public ref struct ValuePatch
{
    private ReadOnlySpan<byte> _splices;

    public ValuePatch(ReadOnlySpan<byte> patch)
    {
        var reader = new ByteReader(patch);
        _splices = reader.ReadBlob();
        Header = reader.TakeRest();
    }

    public ReadOnlySpan<byte> Header { get; }

    internal long Offset { get; private set; }

    internal long Removed { get; private set; }

    internal ReadOnlySpan<byte> Added { get; private set; }

    internal readonly int UnreadBytes => _splices.Length;

    /// <summary>Returns the length of a value's header.</summary>
    public static int HeaderBytesOf(RowKind kind, ReadOnlySpan<byte> value) =>
        kind is RowKind.String or RowKind.Json ? 0 : kind == RowKind.Stream ? new StreamHeader(value).EncodedLength : new ElementReader(kind, value, 0).NextOffset;

    /// <summary>Returns a patch that leaves the row's value unchanged.</summary>
    public static byte[] Unchanged(in RowView row)
    {
        ReadOnlySpan<byte> value = row.WithoutElements.Value;
        // The four zero bytes are the length of an empty list of splices.
        return [0, 0, 0, 0, .. value[..HeaderBytesOf(row.Kind, value)]];
    }

    /// <summary>Applies a patch to a contiguous value, and appends the result to a buffer.</summary>
    public static void Apply(RowKind kind, ReadOnlySpan<byte> value, ReadOnlySpan<byte> patch, ByteWriter to)
    {
        var splices = new ValuePatch(patch);
        ReadOnlySpan<byte> content = value[HeaderBytesOf(kind, value)..];
        to.Write(splices.Header);
        int copied = 0;
        while (splices.MoveNext())
        {
            to.Write(content[copied..(int)splices.Offset]);
            to.Write(splices.Added);
            copied = (int)(splices.Offset + splices.Removed);
        }
        to.Write(content[copied..]);
    }

    internal readonly bool HasSplicesAbove(int count)
    {
        const int SpliceBytesMin = 3 * sizeof(uint);
        if (_splices.Length / SpliceBytesMin <= count)
            return false;
        for (ValuePatch rest = this; count >= 0 && rest.MoveNext();)
            count--;
        return count < 0;
    }

    /// <summary>Skips splices, by the difference between two values of <see cref="UnreadBytes"/>.</summary>
    internal bool TrySkip(int bytes)
    {
        if (bytes > _splices.Length)
            return false;
        _splices = _splices[bytes..];
        return true;
    }

    internal bool MoveNext()
    {
        if (_splices.IsEmpty)
            return false;
        Offset = WideNumber.Read(ref _splices);
        Removed = WideNumber.Read(ref _splices);
        var rest = new ByteReader(_splices);
        Added = rest.ReadBlob();
        _splices = rest.TakeRest();
        return !rest.Failed && Offset >= 0 && Removed >= 0;
    }
}

/// <summary>
/// Writes a <see cref="ValuePatch"/>. For each splice, call <see cref="Splice"/> and write the new bytes to the
/// returned writer. Finally, call <see cref="Header"/> and write the new header.
/// </summary>
public struct PatchWriter
{
    private readonly ByteWriter _to;
    private readonly int _start;
    private int _addedAt; // the offset at which the current splice's new bytes start
    private long _gained; // net bytes added by the earlier splices, minus those that the current splice removes

    public PatchWriter(ByteWriter to)
    {
        to.WriteUInt32(0);
        (_to, _start, _addedAt) = (to, to.Length, to.Length);
    }

    /// <summary>The net number of bytes that the splices so far add to the value.</summary>
    public readonly long NetBytesAdded => _gained + _to.Length - _addedAt;

    public ByteWriter Splice(long offset, long removed)
    {
        _gained = NetBytesAdded - removed;
        SetLengthBefore(_addedAt);
        _to.WriteWide(offset);
        _to.WriteWide(removed);
        _to.WriteUInt32(0);
        _addedAt = _to.Length;
        return _to;
    }

    /// <summary>
    /// Writes the splices that turn <paramref name="before"/>, which starts at an offset, into
    /// <paramref name="after"/>.
    /// </summary>
    public void WriteDiff(long offset, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
    {
        using var difference = new ByteWriter();
        Difference.TryWrite(before, after, int.MaxValue, difference);
        var pieces = new ByteReader(difference.Written[sizeof(int)..]);
        ReadOnlySpan<byte> added = default;
        int end = 0;
        for (bool isLast = false; !isLast;)
        {
            isLast = pieces.Remaining == 0;
            int from = isLast ? before.Length : (int)pieces.ReadUInt32();
            if (from > end || !added.IsEmpty)
                Splice(offset + end, from - end).Write(added);
            end = from + (int)pieces.ReadUInt32();
            added = pieces.ReadBlob();
        }
    }

    public readonly ByteWriter Header()
    {
        SetLengthBefore(_addedAt);
        SetLengthBefore(_start);
        return _to;
    }

    private readonly void SetLengthBefore(int start) =>
        BinaryPrimitives.WriteInt32LittleEndian(_to.Patch(start - sizeof(int), sizeof(int)), _to.Length - start);
}
