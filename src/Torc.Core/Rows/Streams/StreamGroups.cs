using System.Buffers.Binary;

namespace Torc.Core.Rows.Streams;

/// <summary>Iterates over the consumer groups of a stream in name order.</summary>
public ref struct StreamGroups
{
    /// <summary>Precedes the length of a group's pending blocks. No group's own length has this value.</summary>
    internal const uint BlocksMarker = uint.MaxValue;

    private readonly ReadOnlySpan<byte> _packed;
    private readonly StreamBlocks _blocks;
    private PackedParts _parts;
    private ReadOnlySpan<byte> _group;

    /// <param name="packed">The groups.</param>
    /// <param name="blocks">The stream's blocks, which only <see cref="Open"/> reads.</param>
    internal StreamGroups(ReadOnlySpan<byte> packed, StreamBlocks blocks = default)
    {
        _packed = packed;
        _blocks = blocks;
        PendingStart = blocks.Length;
        _parts = new PackedParts(packed);
        Count = Remaining = packed.IsEmpty ? 0 : _parts.ReadCount();
        End = _parts.Position;
    }

    public int Count { get; }

    /// <summary>Groups not visited yet.</summary>
    public int Remaining { get; private set; }

    public ReadOnlySpan<byte> Name { readonly get; private set; }

    internal int Start { readonly get; private set; }

    /// <summary>The offset of the next group. Before the first move, this is the offset of the first group.</summary>
    internal int End { readonly get; private set; }

    /// <summary>The offset in the stream at which the current group's pending blocks begin.</summary>
    internal long PendingStart { readonly get; private set; }

    internal long PendingLength { readonly get; private set; }

    /// <summary>
    /// The bytes after the last group, which hold the records for idempotent XADD (<see cref="StreamProducers"/>).
    /// </summary>
    internal readonly ReadOnlySpan<byte> ProducerSection()
    {
        StreamGroups rest = this;
        while (rest.Remaining > 0)
            rest.MoveNext();
        return _packed[rest._parts.Position..];
    }

    /// <summary>Decodes the current group. The caller must call <see cref="StreamGroup.Dispose"/>.</summary>
    public readonly StreamGroup Open()
    {
        StreamGroup group = OpenWithoutBlocks();
        if (PendingLength > 0)
            _blocks.OpenPending(group.Indexed.Blocks, PendingStart, PendingLength);
        return group;
    }

    /// <summary>Whether the current group has more inline pending entries than a limit. It decodes none.</summary>
    public readonly bool HasInlinePendingAbove(int count) => StreamGroup.HasInlinePendingAbove(_group, count);

    internal readonly StreamGroup OpenWithoutBlocks() => StreamGroup.Open(_group, hasBlocks: PendingLength > 0);

    /// <summary>Lists the groups of a packed stream that is read in pieces, without keeping its entries.</summary>
    /// <param name="start">The first bytes, which include the header.</param>
    /// <param name="rest">The remaining bytes.</param>
    public static List<byte[]> NamesIn(ReadOnlyMemory<byte> start, IEnumerable<ReadOnlyMemory<byte>> rest)
    {
        var header = new StreamHeader(start.Span);
        long toSkip = header.EncodedLength + header.BlocksLength;
        using var packed = new ByteWriter();
        foreach (ReadOnlyMemory<byte> piece in rest.Prepend(start))
        {
            packed.Write(piece.Span[(int)Math.Clamp(toSkip, 0, piece.Length)..]);
            toSkip -= piece.Length;
        }
        List<byte[]> names = [];
        for (var groups = new StreamGroups(packed.Written); groups.MoveNext();)
            names.Add(groups.Name.ToArray());
        return names;
    }

    public bool MoveNext()
    {
        if (Remaining == 0)
            return false;
        Remaining--;
        Start = _parts.Position;
        Name = _parts.ReadBytes();
        PendingStart += PendingLength;
        PendingLength = ReadPendingLength();
        _group = _parts.ReadUInt32Prefixed();
        End = _parts.Position;
        return true;
    }

    /// <summary>
    /// Advances to the group with a name. If there is none, returns false and stops at the last group with a lower
    /// name, whose <see cref="End"/> is the insertion point.
    /// </summary>
    public bool MoveTo(scoped ReadOnlySpan<byte> name)
    {
        while (Remaining > 0)
        {
            int order = new PackedParts(_packed, End).ReadBytes().SequenceCompareTo(name);
            if (order > 0)
                break;
            MoveNext();
            if (order == 0)
                return true;
        }
        return false;
    }

    private long ReadPendingLength()
    {
        if (!BinaryPrimitives.TryReadUInt32LittleEndian(_parts.Rest, out uint marker) || marker != BlocksMarker)
            return 0;
        _parts.Take(sizeof(uint));
        return (long)_parts.ReadNumber() is > 0 and long length ? length : throw PackedParts.Malformed();
    }
}
