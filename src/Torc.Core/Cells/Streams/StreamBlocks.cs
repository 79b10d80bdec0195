using Torc.Core.Cells.Large;

namespace Torc.Core.Cells.Streams;

/// <summary>The blocks of a stream, in one piece or in pages. A block is named by where it begins among them.</summary>
internal readonly ref struct StreamBlocks
{
    private readonly ReadOnlySpan<byte> _packed;
    private readonly List<int>? _starts;
    private readonly BlockContent? _large;

    public StreamBlocks(ReadOnlySpan<byte> packed, List<int>? starts = null)
    {
        _packed = packed;
        (_starts, Length) = (starts, packed.Length);
    }

    public StreamBlocks(BlockContent large, long length) => (_large, Length) = (large, length);

    public long Length { get; }

    public int Count => _large?.BlockCount ?? Indexed._starts!.Count;

    /// <summary>The same for who searches many times: blocks in one piece are walked once.</summary>
    public StreamBlocks Indexed
    {
        get
        {
            if (_large is not null || _starts is not null)
                return this;
            List<int> starts = [];
            for (int start = 0; start < Length; start = (int)At(start).End)
                starts.Add(start);
            return new StreamBlocks(_packed, starts);
        }
    }

    public StreamBlock At(long start) => new(_large is null ? _packed[(int)start..] : _large.From(start), start);

    /// <summary>The last block that does not begin above an id; the first when all do.</summary>
    public long Find(StreamId id)
    {
        if (id == StreamId.Zero)
            return 0;
        if (_large is not null)
            return _large.Find(id);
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

    /// <summary>The block in front of one that is not the first.</summary>
    public long Before(long start) => Find(At(start).FirstId.Previous);

    /// <summary>See <see cref="BlockContent.MeasurePrefix"/>.</summary>
    public (long Length, int Entries) MeasurePrefix(StreamId before, long entriesMax, int allEntries) =>
        _large is null || Length == 0 ? default : _large.MeasurePrefix(before, entriesMax, allEntries);

    private int Walk(StreamId id)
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
