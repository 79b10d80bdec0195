using Torc.Core.Cells.Large;

namespace Torc.Core.Cells.Streams;

/// <summary>
/// Reads a stream in place: entries, and the groups that read them. It is the value of one cell (<see cref="RowCodec"/>), packed:
/// <code>
///  stream   bytes of the blocks u32 | where the last block begins u32 | entries | entries ever added | last id | greatest removed id | blocks | groups
///  block    length u32 | entries | removed ones | id of the first | length | names | entries
///  entry    milliseconds since the block's id | number | length | names, none where they are the block's | length | values
///  names    how many | each: length | bytes            values   each: length | bytes
///  groups   how many | in the order of their names each: length | name | length u32 | group (<see cref="StreamGroup"/>)
///  id       milliseconds | number
/// </code>
/// From cluster level 7 on, the groups may be followed by <see cref="StreamProducers"/>.
/// The first two numbers are <see cref="WideNumber"/>s, so they take more room in a stream of 2 GB or more.
/// All numbers but u32 are LEB128 with up to 64 bits. A stream without entries is still there: it keeps its last id and its groups.
/// </summary>
/// <remarks>
/// An added entry changes the head and the last block, whose place is known. So whoever adds one (<see cref="StreamEdit"/>) decodes nothing else.
/// </remarks>
public readonly ref struct StreamView
{
    private readonly StreamHeader _header;

    /// <param name="packed">The row's value; empty for a key that is not there.</param>
    public StreamView(ReadOnlySpan<byte> packed)
    {
        if (packed.IsEmpty)
            return;
        _header = new StreamHeader(packed);
        var parts = new PackedParts(packed, _header.Bytes);
        Blocks = new StreamBlocks(parts.Take((int)Math.Min(_header.BlocksLength, int.MaxValue)));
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
        Blocks = new StreamBlocks(stream, _header.BlocksLength);
        Groups = stream.From(_header.BlocksLength);
    }

    /// <summary>Entries.</summary>
    public int Count => _header.Count;

    /// <summary>The number of entries in each block.</summary>
    public List<int> BlockCounts()
    {
        List<int> counts = [];
        for (long start = 0; start < Blocks.Length; start = Blocks.At(start).End)
            counts.Add(Blocks.At(start).Count);
        return counts;
    }

    /// <summary>Entries that ever were added.</summary>
    public long Added => _header.Added;

    /// <summary>The greatest id that was ever given.</summary>
    public StreamId LastId => _header.LastId;

    /// <summary>The greatest id of an entry that was removed by name; what was trimmed does not count.</summary>
    public StreamId RemovedId => _header.RemovedId;

    /// <summary>Of the first entry; <see cref="StreamId.Zero"/> without any.</summary>
    public StreamId FirstId
    {
        get
        {
            StreamEntries entries = Entries(StreamId.Zero, StreamId.Max);
            return entries.MoveNext() ? entries.Id : StreamId.Zero;
        }
    }

    /// <summary>Pieces that entries lie in.</summary>
    public int BlockCount => Blocks.Count;

    public StreamGroups GroupList => new(Groups);

    internal StreamBlocks Blocks { get; }

    internal long LastBlock => _header.LastBlock;

    internal ReadOnlySpan<byte> Groups { get; }

    /// <summary>The idempotency IDs that have not expired at a Unix time in milliseconds.</summary>
    public StreamProducers Producers(long nowMs, IdempotencyHeader? defaults = null) =>
        new(GroupList.Trailer(), nowMs, defaults);

    /// <summary>Whether the stream has producers or released entries, which nodes below level 7 cannot read.</summary>
    public bool UsesRedis8Format() => HasReleasedEntries() || !GroupList.Trailer().IsEmpty;

    /// <summary>Whether a group has a pending entry that XNACK has released.</summary>
    public bool HasReleasedEntries()
    {
        for (StreamGroups groups = GroupList; groups.MoveNext();)
        {
            using StreamGroup group = groups.Open();
            if (group.ReleasedEntries().Length > 0)
                return true;
        }
        return false;
    }

    /// <summary>From one id to another, both included.</summary>
    public StreamEntries Entries(StreamId from, StreamId to) => new(Blocks, from, to);

    public StreamEntriesBackwards Backwards(StreamId from, StreamId to) => new(Blocks, from, to);

    /// <summary>Whether there is anything for a reader who has all up to an id.</summary>
    public bool HasAfter(StreamId id) => id < LastId && Entries(id.Next, StreamId.Max).MoveNext();
}
