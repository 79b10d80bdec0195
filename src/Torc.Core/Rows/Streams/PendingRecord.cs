namespace Torc.Core.Rows.Streams;

/// <summary>
/// The position of a record in a group's <see cref="PendingBlocks"/>. Each pending entry appears once in
/// <see cref="ById"/>, once under its consumer's tag unless it is released, and once under its release order or its
/// delivery time.
/// </summary>
/// <param name="Section">
/// <see cref="ById"/>, a consumer's tag, <see cref="Released"/> plus a release order, or <see cref="Delivered"/> plus a
/// delivery time.
/// </param>
/// <param name="Id">The pending entry.</param>
internal readonly record struct PendingKey(ulong Section, StreamId Id) : IComparable<PendingKey>
{
    public const ulong ById = 0, Released = 1UL << 62, Delivered = 1UL << 63;

    /// <summary>Greater than the key of any record.</summary>
    public static PendingKey Max => new(ulong.MaxValue, StreamId.Max);

    /// <summary>The first 128 bits, which take the place of an entry ID in a block's header and in the trees.</summary>
    public StreamId Prefix => new(Section, Id.Ms);

    public PendingKey Next => new(Id == StreamId.Max ? Section + 1 : Section, Id.Next);

    public PendingKey Previous => new(Id == StreamId.Zero ? Section - 1 : Section, Id.Previous);

    /// <summary>Sorts released entries first, and the others from the longest idle to the most recent.</summary>
    public static PendingKey ByTime(StreamId id, bool isReleased, long time) =>
        new((isReleased ? Released : Delivered) + (ulong)Math.Clamp(time, 0, (long)Released - 1), id);

    public int CompareTo(PendingKey other) =>
        Section != other.Section ? Section.CompareTo(other.Section) : Id.CompareTo(other.Id);

    public static bool operator <(PendingKey left, PendingKey right) =>
        left.Section < right.Section || (left.Section == right.Section && left.Id < right.Id);

    public static bool operator >(PendingKey left, PendingKey right) => right < left;

    public static bool operator <=(PendingKey left, PendingKey right) => !(right < left);

    public static bool operator >=(PendingKey left, PendingKey right) => !(left < right);
}

/// <summary>
/// An element of a pending block. The block has the header of a <see cref="StreamBlock"/> without entries, so pages and
/// trees store, hash and search both kinds alike:
/// <code>
///  block   length u32 | 0 | 0 | first section | first ms | 0 | records
///  record  section minus the previous one | ms minus the previous one, zigzag | sequence number | value
///  value   owner | time | deliveries     only in the section by ID
/// </code>
/// </summary>
/// <param name="Key">The position of the record.</param>
/// <param name="Owner">The consumer's tag, or <see cref="NoOwner"/>.</param>
/// <param name="Time">The delivery time, or the release order of an entry without an owner.</param>
/// <param name="Deliveries">The delivery count.</param>
internal readonly record struct PendingRecord(PendingKey Key, ulong Owner = 0, long Time = 0, long Deliveries = 0)
{
    public const ulong NoOwner = 0;

    public PendingKey OwnerKey => new(Owner, Key.Id);

    public PendingKey TimeKey => PendingKey.ByTime(Key.Id, Owner == NoOwner, Time);

    public static PendingKey FirstKeyOf(in StreamBlock block)
    {
        var parts = new PackedParts(block.Bytes, (int)(block.EntriesStart - block.Start));
        return ReadKey(ref parts, block.FirstId);
    }

    /// <summary>Appends a block's records to a list. A block has at least one.</summary>
    public static void ReadBlock(in StreamBlock block, List<PendingRecord> to)
    {
        var parts = new PackedParts(block.Bytes, (int)(block.EntriesStart - block.Start));
        StreamId previous = block.FirstId;
        do
        {
            PendingKey key = ReadKey(ref parts, previous);
            to.Add(key.Section == PendingKey.ById
                ? new PendingRecord(key, parts.ReadNumber(), (long)parts.ReadNumber(), (long)parts.ReadNumber())
                : new PendingRecord(key));
            previous = key.Prefix;
        }
        while (!parts.Rest.IsEmpty);
    }

    public static void WriteBlock(ByteWriter to, ReadOnlySpan<PendingRecord> records)
    {
        int start = to.ReserveUInt32();
        PendingKey previous = records[0].Key;
        to.WriteNumber(0);
        to.WriteNumber(0);
        to.WriteStreamId(previous.Prefix);
        to.WriteLengthPrefixed(default);
        foreach (ref readonly PendingRecord record in records)
        {
            long ms = unchecked((long)(record.Key.Id.Ms - previous.Id.Ms));
            to.WriteNumber(record.Key.Section - previous.Section);
            to.WriteNumber(unchecked((ulong)((ms << 1) ^ (ms >> 63))));
            to.WriteNumber(record.Key.Id.Sequence);
            previous = record.Key;
            if (record.Key.Section != PendingKey.ById)
                continue;
            to.WriteNumber(record.Owner);
            to.WriteNumber((ulong)record.Time);
            to.WriteNumber((ulong)record.Deliveries);
        }
        to.PatchLength(start);
    }

    private static PendingKey ReadKey(ref PackedParts parts, StreamId previousPrefix)
    {
        ulong section = unchecked(previousPrefix.Ms + parts.ReadNumber()), zigzag = parts.ReadNumber();
        ulong ms = unchecked(previousPrefix.Sequence + ((zigzag >> 1) ^ (0 - (zigzag & 1))));
        return new PendingKey(section, new StreamId(ms, parts.ReadNumber()));
    }
}
