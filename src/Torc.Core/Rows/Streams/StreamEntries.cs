namespace Torc.Core.Rows.Streams;

/// <summary>Iterates over the entries of a stream in an inclusive range of IDs, in ascending order.</summary>
public ref struct StreamEntries
{
    private readonly StreamBlocks _blocks;
    private readonly StreamId _from, _to;
    private StreamBlock _block;
    private ReadOnlySpan<byte> _names, _values;

    internal StreamEntries(StreamBlocks blocks, StreamId from, StreamId to)
    {
        _blocks = blocks;
        (_from, _to, End) = (from, to, blocks.Find(from));
    }

    /// <summary>Iterates over the entries of a single block.</summary>
    internal StreamEntries(StreamBlock block, StreamId from, StreamId to)
    {
        _block = block;
        (_from, _to, End) = (from, to, block.EntriesStart);
    }

    public StreamId Id { readonly get; private set; }

    public readonly StreamFields Fields => new(_names, _values);

    /// <summary>The current entry's offset from the start of the stream's first block.</summary>
    internal long Start { readonly get; private set; }

    internal long End { readonly get; private set; }

    /// <summary>The offset of the current entry's block.</summary>
    internal readonly long Block => _block.Start;

    public bool MoveNext()
    {
        while (End < _block.End || TryEnterBlock())
        {
            ReadAt(End);
            if (Id > _to)
            {
                End = long.MaxValue;
                return false;
            }
            if (Id >= _from)
                return true;
        }
        return false;
    }

    /// <summary>Counts the remaining entries, up to a limit.</summary>
    public readonly int CountUpTo(int countMax)
    {
        StreamEntries rest = this;
        int count = 0;
        while (count < countMax && rest.MoveNext())
            count++;
        return count;
    }

    /// <summary>Moves to the entry at an offset, which must be in the current block.</summary>
    internal void ReadAt(long start)
    {
        Start = start;
        var parts = new PackedParts(_block.Bytes, (int)(start - _block.Start));
        Id = new StreamId(unchecked(_block.FirstId.Ms + parts.ReadNumber()), parts.ReadNumber());
        ReadOnlySpan<byte> names = parts.ReadBytes();
        _names = names.IsEmpty ? _block.Names : names;
        _values = parts.ReadBytes();
        End = _block.Start + parts.Position;
    }

    private bool TryEnterBlock()
    {
        if (End >= _blocks.Length)
            return false;
        _block = _blocks.At(End);
        End = _block.EntriesStart;
        return true;
    }
}

/// <summary>Like <see cref="StreamEntries"/>, but in descending order.</summary>
public ref struct StreamEntriesBackwards
{
    private const int None = -1;

    private readonly StreamBlocks _blocks;
    private readonly StreamId _from, _to;
    private readonly List<long> _entriesLeft = [];
    private StreamEntries _entry; // the reader of the current block
    private long _next; // the offset of the next block to visit, or None

    internal StreamEntriesBackwards(StreamBlocks blocks, StreamId from, StreamId to)
    {
        _blocks = blocks.Indexed;
        (_from, _to, _next) = (from, to, blocks.Length == 0 ? None : _blocks.Find(to));
    }

    public readonly StreamId Id => _entry.Id;

    public readonly StreamFields Fields => _entry.Fields;

    public bool MoveNext()
    {
        while (_entriesLeft.Count == 0)
        {
            if (_next == None)
                return false;
            EnterNextBlock();
        }
        _entry.ReadAt(_entriesLeft[^1]);
        _entriesLeft.RemoveAt(_entriesLeft.Count - 1);
        return true;
    }

    private void EnterNextBlock()
    {
        StreamBlock block = _blocks.At(_next);
        _next = block.Start == 0 || block.FirstId <= _from ? None : _blocks.PreviousBlock(block.Start);
        var entries = new StreamEntries(block, _from, _to);
        while (entries.MoveNext())
        {
            _entriesLeft.Add(entries.Start);
            _entry = entries;
        }
    }
}
