namespace Torc.Core.Rows.Streams;

/// <summary>Iterates over the consumer groups of a stream in name order.</summary>
public ref struct StreamGroups
{
    private readonly ReadOnlySpan<byte> _packed;
    private PackedParts _parts;
    private ReadOnlySpan<byte> _group;

    internal StreamGroups(ReadOnlySpan<byte> packed)
    {
        _packed = packed;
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
    public readonly StreamGroup Open() => StreamGroup.Open(_group);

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
        _group = _parts.ReadUInt32Prefixed();
        End = _parts.Position;
        return true;
    }

    /// <summary>
    /// Advances to the group with a name. If there is none, returns false and sets <see cref="End"/> to the insertion
    /// point.
    /// </summary>
    public bool MoveTo(ReadOnlySpan<byte> name)
    {
        while (MoveNext())
        {
            int order = Name.SequenceCompareTo(name);
            if (order == 0)
                return true;
            if (order < 0)
                continue;
            End = Start;
            return false;
        }
        return false;
    }
}
