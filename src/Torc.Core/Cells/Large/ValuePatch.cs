using System.Buffers.Binary;
using Torc.Core.Cells.Streams;

namespace Torc.Core.Cells.Large;

/// <summary>
/// How a value differs from the one before, whatever version, deadline and names of changes its row has. It fits a row in one piece and a <see cref="LargeRow"/> alike.
/// <code>
///  patch    bytes of the splices u32 | splices | the new header
///  splice   offset | bytes removed | length u32 | bytes added          the first two are wide numbers
/// </code>
/// The header is what a value has in front of its elements or blocks. Offsets count from its end in the old value, and grow.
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

    /// <summary>Bytes of the header that a value begins with.</summary>
    public static int HeaderBytesOf(RowKind kind, ReadOnlySpan<byte> value) =>
        kind is RowKind.String or RowKind.Json ? 0 : kind == RowKind.Stream ? new StreamHeader(value).Bytes : new ElementReader(kind, value, 0).End;

    /// <summary>The patch that leaves the value of a row as it is.</summary>
    public static byte[] Keeping(in RowView row)
    {
        ReadOnlySpan<byte> value = row.WithoutElements.Value;
        return [0, 0, 0, 0, .. value[..HeaderBytesOf(row.Kind, value)]];
    }

    /// <summary>Appends what a patch makes of a value that lies in one piece.</summary>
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

/// <summary>Writes a <see cref="ValuePatch"/>: what is written to <see cref="Splice"/>'s result comes in that splice, and what is written to <see cref="Header"/>'s is the header.</summary>
public struct PatchWriter
{
    private readonly ByteWriter _to;
    private readonly int _start;
    private int _addedAt; // of the open splice
    private long _gained; // by all splices before it, less what it removes

    public PatchWriter(ByteWriter to)
    {
        to.WriteUInt32(0);
        (_to, _start, _addedAt) = (to, to.Length, to.Length);
    }

    /// <summary>By how many bytes the splices so far make the value longer.</summary>
    public readonly long Gained => _gained + _to.Length - _addedAt;

    public ByteWriter Splice(long offset, long removed)
    {
        _gained = Gained - removed;
        SetLengthBefore(_addedAt);
        _to.WriteWide(offset);
        _to.WriteWide(removed);
        _to.WriteUInt32(0);
        _addedAt = _to.Length;
        return _to;
    }

    /// <summary>Splices that make some bytes out of others, which begin at an offset.</summary>
    public void Differing(long offset, ReadOnlySpan<byte> before, ReadOnlySpan<byte> after)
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

    private readonly void SetLengthBefore(int start) => BinaryPrimitives.WriteInt32LittleEndian(_to.Patch(start - sizeof(int), sizeof(int)), _to.Length - start);
}
