namespace Torc.Core.Rows.Streams;

/// <summary>
/// Packs an entire stream from its entries and consumer groups. Adding the entries one by one with
/// <see cref="StreamEdit"/> would copy all earlier entries each time.
/// </summary>
public sealed class StreamBuilder : IDisposable
{
    /// <summary>
    /// Large enough for any block of Redis's default size, although Torc's encoding of numbers is longer.
    /// </summary>
    private const int BlockBytesMax = 4 * StreamBlock.BytesMax;

    private readonly ByteWriter _blocks = new(), _entries = new();
    private readonly SortedDictionary<byte[], byte[]> _groups = new(Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right)));
    private byte[] _names = [];
    private StreamId _first;
    private int _entriesInBlock, _lastBlock;

    public int Count { get; private set; }

    /// <summary>The ID of the last entry that was added.</summary>
    public StreamId LastId { get; private set; }

    /// <summary>Appends an entry. Returns false unless its ID is greater than all earlier IDs.</summary>
    public bool TryAdd(StreamId id, NewStreamFields fields)
    {
        if (id <= LastId)
            return false;
        if (_entries.Length + fields.Names.Length + fields.Values.Length >= BlockBytesMax)
            EndBlock();
        if (_entriesInBlock == 0)
        {
            _first = id;
            _names = fields.Names.ToArray();
        }
        _entries.WriteNumber(id.Ms - _first.Ms);
        _entries.WriteNumber(id.Sequence);
        _entries.WriteLengthPrefixed(fields.Names.SequenceEqual(_names) ? default : fields.Names);
        _entries.WriteLengthPrefixed(fields.Values);
        _entriesInBlock++;
        Count++;
        LastId = id;
        return true;
    }

    /// <summary>Packs a consumer group and disposes it. Returns false if the name is a duplicate.</summary>
    public bool TryAddGroup(ReadOnlySpan<byte> name, StreamGroup group)
    {
        using var packed = new ByteWriter();
        group.Pack(packed, name);
        group.Dispose();
        return _groups.TryAdd(name.ToArray(), packed.Written.ToArray());
    }

    /// <summary>Writes the stream, given its greatest deleted ID and the number of entries ever added.</summary>
    public void Pack(ByteWriter to, StreamId lastId, StreamId removedId, long added)
    {
        EndBlock();
        new StreamHeader
        {
            BlocksLength = _blocks.Length,
            LastBlockOffset = _lastBlock,
            Count = Count,
            EntriesAdded = added,
            LastId = lastId,
            MaxDeletedId = removedId
        }.Write(to);
        to.Write(_blocks.Written);
        to.WriteNumber((ulong)_groups.Count);
        foreach (byte[] group in _groups.Values)
            to.Write(group);
    }

    /// <summary>Returns only the blocks, to be appended to another stream, and where the last one begins.</summary>
    internal ReadOnlySpan<byte> EndBlocks(out int lastBlock)
    {
        EndBlock();
        lastBlock = _lastBlock;
        return _blocks.Written;
    }

    public void Dispose()
    {
        _blocks.Dispose();
        _entries.Dispose();
    }

    /// <summary>
    /// Ends the current block. A copy of a stream should keep the original block boundaries, because trimming depends
    /// on them.
    /// </summary>
    /// <param name="removed">The number of deleted entries, which still count toward the block's limit.</param>
    public void EndBlock(int removed = 0)
    {
        if (_entriesInBlock == 0)
            return;
        _lastBlock = _blocks.ReserveUInt32();
        _blocks.WriteNumber((ulong)_entriesInBlock);
        _blocks.WriteNumber((ulong)removed);
        _blocks.WriteStreamId(_first);
        _blocks.WriteLengthPrefixed(_names);
        _blocks.Write(_entries.Written);
        _blocks.PatchLength(_lastBlock);
        _entries.Clear();
        _entriesInBlock = 0;
    }
}
