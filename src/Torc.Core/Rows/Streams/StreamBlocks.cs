using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Streams;

/// <summary>
/// The entry blocks of a stream, stored contiguously or in pages. A block is identified by its byte offset. The groups'
/// pending blocks follow at <see cref="Length"/>.
/// </summary>
internal readonly ref struct StreamBlocks
{
    private readonly ReadOnlySpan<byte> _packed;
    private readonly List<int>? _starts;
    private readonly BlockContent? _large;

    public StreamBlocks(ReadOnlySpan<byte> packed)
        : this(packed, packed.Length)
    {
    }

    public StreamBlocks(ReadOnlySpan<byte> packed, long length, List<int>? starts = null)
    {
        _packed = packed;
        (_starts, Length) = (starts, length);
    }

    public StreamBlocks(BlockContent large, long length) => (_large, Length) = (large, length);

    public long Length { get; }

    public int Count => _large?.CountBlocksBefore(Length) ?? Indexed._starts!.Count;

    /// <summary>The same blocks with an index of their offsets, for callers that search repeatedly.</summary>
    public StreamBlocks Indexed
    {
        get
        {
            if (_large is not null || _starts is not null)
                return this;
            List<int> starts = [];
            for (int start = 0; start < Length; start = (int)At(start).End)
                starts.Add(start);
            return new StreamBlocks(_packed, Length, starts);
        }
    }

    public StreamBlock At(long start) => new(_large is null ? _packed[(int)start..] : _large.BytesFrom(start), start);

    /// <summary>The number of entries in each block.</summary>
    public List<int> EntryCounts()
    {
        List<int> counts = [];
        for (long start = 0; start < Length; start = At(start).End)
            counts.Add(At(start).Count);
        return counts;
    }

    /// <summary>Returns the last block whose first ID is at most the given ID, or else the first block.</summary>
    public long Find(StreamId id)
    {
        if (id == StreamId.Zero || Length == 0)
            return 0;
        if (_large is not null)
            return _large.Find(id, 0, Length);
        if (_starts is null)
            return Walk(id);
        int found = 0;
        for (int low = 1, high = Count; low < high;)
        {
            int middle = (low + high) >>> 1, start = _starts[middle];
            if (At(start).FirstId <= id)
                (low, found) = (middle + 1, start);
            else
                high = middle;
        }
        return found;
    }

    /// <summary>Returns the previous block. The given block must not be the first.</summary>
    public long PreviousBlock(long start) => Find(At(start).FirstId.Previous);

    /// <summary>
    /// Returns the length and entry count of leading blocks that can be trimmed without reading them from disk. See
    /// <see cref="BlockContent.MeasurePrefix"/>.
    /// </summary>
    public (long Length, int Entries) MeasurePrefix(StreamId before, long lastBlock, long entriesMax, int allEntries) =>
        _large is null || Length == 0 ? default : _large.MeasurePrefix(before, lastBlock, entriesMax, allEntries);

    /// <summary>Points a group at its pending blocks. It gets a copy if the stream is contiguous.</summary>
    public void OpenPending(PendingBlocks pending, long start, long length)
    {
        if (_large is not null)
            pending.Open(_large, start, length);
        else if (length <= _packed.Length - start)
            pending.Open(new LargeStream(_packed.Slice((int)start, (int)length), (int)length), start: 0, length);
        else
            throw PackedParts.Malformed();
    }

    /// <summary>Like <see cref="Find"/>, by visiting each of the contiguous blocks in turn.</summary>
    public int Walk(StreamId id)
    {
        int found = 0;
        for (int start = 0; start < Length;)
        {
            StreamBlock block = At(start);
            if (block.FirstId > id)
                break;
            (found, start) = (start, (int)block.End);
        }
        return found;
    }
}
