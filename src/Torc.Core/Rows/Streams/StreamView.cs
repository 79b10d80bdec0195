using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// Reads a stream's entries and consumer groups without copying them. They are packed into the row's value (see
/// <see cref="RowCodec"/>) as follows:
/// <code>
///  stream   length of the blocks u32 | offset of the last block u32 | entry count | entries ever added | last ID |
///           greatest deleted ID | blocks | groups
///  block    length u32 | entry count | deleted count | first ID | length | names | entries
///  entry    ms since the block's first ID | sequence number | length | names (empty if same as the block's) |
///           length | values
///  names    count | for each: length | bytes
///  values   for each: length | bytes
///  groups   count | for each, in name order: length | name | length u32 | group (<see cref="StreamGroup"/>)
///  ID       milliseconds | sequence number
/// </code>
/// From cluster level (feature version) 7 on, the groups may be followed by records for idempotent XADD
/// (<see cref="StreamProducers"/>). The first two numbers are <see cref="WideNumber"/>s, so they are longer in a stream
/// of 2 GB or more. Numbers that are not marked u32 are LEB128 with up to 64 bits. An empty stream still exists, and
/// keeps its last ID and its groups.
/// <para>
/// From cluster level 10 on, the entry blocks may be followed by pending blocks (<see cref="PendingRecord"/>), in the
/// order of their groups. They count toward the length of the blocks. The entry count then has bit 32 set, and the
/// header ends with the length of all pending blocks. A group that has some puts FF FF FF FF and their length after
/// its name.
/// </para>
/// </summary>
/// <remarks>
/// Adding an entry changes only the header and the last block, whose offset is stored, so <see cref="StreamEdit"/> does
/// not have to decode the other blocks.
/// </remarks>
public readonly ref struct StreamView
{
    private readonly StreamHeader _header;

    /// <param name="packed">The row's value, which is empty for a missing key.</param>
    public StreamView(ReadOnlySpan<byte> packed)
    {
        if (packed.IsEmpty)
            return;
        _header = new StreamHeader(packed);
        var parts = new PackedParts(packed, _header.EncodedLength);
        Blocks = new StreamBlocks(parts.Take((int)Math.Min(_header.BlocksLength, int.MaxValue)), _header.EntriesLength);
        Groups = parts.Rest.IsEmpty ? throw PackedParts.Malformed() : parts.Rest;
    }

    /// <param name="row">A stream, whose blocks may be in pages.</param>
    public StreamView(scoped in RowView row)
    {
        if (row.Large is not LargeRow { Content: BlockContent stream } large)
        {
            this = new StreamView(row.Value);
            return;
        }
        _header = new StreamHeader(large.Header);
        Blocks = new StreamBlocks(stream, _header.EntriesLength);
        Groups = stream.BytesFrom(_header.BlocksLength);
    }

    /// <summary>The number of entries.</summary>
    public int Count => _header.Count;

    /// <summary>The number of entries in each block.</summary>
    public List<int> BlockCounts() => Blocks.EntryCounts();

    /// <summary>The number of entries that were ever added.</summary>
    public long EntriesAdded => _header.EntriesAdded;

    /// <summary>The greatest ID that was ever assigned.</summary>
    public StreamId LastId => _header.LastId;

    /// <summary>The greatest ID that was deleted explicitly, as by XDEL. XTRIM does not change it.</summary>
    public StreamId MaxDeletedId => _header.MaxDeletedId;

    /// <summary>The ID of the first entry, or <see cref="StreamId.Zero"/> if the stream is empty.</summary>
    public StreamId FirstId
    {
        get
        {
            StreamEntries entries = Entries(StreamId.Zero, StreamId.Max);
            return entries.MoveNext() ? entries.Id : StreamId.Zero;
        }
    }

    public int BlockCount => Blocks.Count;

    public StreamGroups GroupList => new(Groups, Blocks);

    /// <inheritdoc cref="StreamHeader.HasPendingBlocks"/>
    public bool HasPendingBlocks => _header.HasPendingBlocks;

    internal StreamBlocks Blocks { get; }

    internal long LastBlockOffset => _header.LastBlockOffset;

    internal long PendingLength => _header.PendingLength;

    internal ReadOnlySpan<byte> Groups { get; }

    /// <summary>The idempotency IDs that have not expired at a Unix time in milliseconds.</summary>
    public StreamProducers Producers(long nowMs, IdempotencyHeader? defaults = null) =>
        new(GroupList.ProducerSection(), nowMs, defaults);

    /// <summary>
    /// Whether the stream has idempotent producers or entries released by XNACK, which nodes below cluster level 7
    /// cannot read.
    /// </summary>
    public bool UsesRedis8Format() => HasReleasedEntries() || !GroupList.ProducerSection().IsEmpty;

    /// <summary>Whether a group has a pending entry that XNACK has released.</summary>
    public bool HasReleasedEntries()
    {
        for (StreamGroups groups = GroupList; groups.MoveNext();)
        {
            using StreamGroup group = groups.Open();
            if (group.ReleasedCount > 0)
                return true;
        }
        return false;
    }

    /// <summary>Returns the entries in an inclusive range of IDs.</summary>
    public StreamEntries Entries(StreamId from, StreamId to) => new(Blocks, from, to);

    public StreamEntriesBackwards Backwards(StreamId from, StreamId to) => new(Blocks, from, to);

    /// <summary>Whether the stream has an entry with a greater ID.</summary>
    public bool HasAfter(StreamId id) => id < LastId && Entries(id.Next, StreamId.Max).MoveNext();
}
