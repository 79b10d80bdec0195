namespace Torc.Core.Rows.Streams;

/// <summary>Reads consecutive entry blocks of a stream, without the stream's header and groups.</summary>
public readonly ref struct StreamPiece(ReadOnlySpan<byte> packed)
{
    private readonly StreamBlocks _blocks = new(packed);

    /// <inheritdoc cref="StreamView.BlockCounts"/>
    public List<int> BlockCounts() => _blocks.EntryCounts();

    /// <inheritdoc cref="StreamView.Entries"/>
    public StreamEntries Entries(StreamId from, StreamId to) => new(_blocks, from, to);

    public StreamEntriesBackwards Backwards(StreamId from, StreamId to) => new(_blocks, from, to);
}
