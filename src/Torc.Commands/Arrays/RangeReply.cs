using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Arrays;

/// <summary>What a reply has for a range of an array.</summary>
internal enum RangeShape
{
    /// <summary>The value at each index, or null if it is unused.</summary>
    Positions,

    /// <summary>The index and the value of each element.</summary>
    Pairs,

    Indexes,
}

/// <summary>Writes ranges of an array as one reply, from the row itself or, if it is long, from a snapshot.</summary>
internal sealed class RangeReply(RangeShape shape, RespProtocol protocol, params ArrayRange[] ranges) : ReplyProducer
{
    private const int NullBytes = 5, NullsPerPartMax = 16 << 10;

    private RangeWalk _walk = new(ranges[0]);
    private int _range, _selectedWritten;
    private ulong _position; // in the current range

    /// <summary>The indexes of the only elements to include, in the order of the range. Null for all.</summary>
    public List<ulong>? Selected { get; init; }

    /// <summary>While only nulls remain, any rank of the snapshot will do.</summary>
    public override int? NextRank => _walk.IsAtEnd ? FirstRank : _walk.NextRank;

    public override long RetainedBytes => (Selected?.Capacity ?? 0L) * sizeof(ulong);

    /// <summary>The start of the snapshot, which has an element even if no range does.</summary>
    private int FirstRank { get; } =
        ranges.Min(static range => range.Count == 0 ? range.FirstRank - 1 : range.FirstRank);

    private int Length => Selected?.Count
        ?? ranges.Sum(range => shape == RangeShape.Positions ? (int)range.Length : range.Count);

    public static void WriteElement(ByteWriter to, RangeShape shape, ArrayElement element, RespProtocol protocol)
    {
        if (shape == RangeShape.Pairs)
            to.ArrayHeader(2);
        if (shape != RangeShape.Positions)
            to.Unsigned(element.Index, protocol);
        if (shape != RangeShape.Indexes)
            to.Bulk(element.Value);
    }

    public void Answer(in ReadContext context, scoped in ArrayRow row)
    {
        long bytes = (long)Length * NullBytes;
        foreach (ArrayRange range in ranges)
            bytes += row.BytesOf(range) + ((long)range.Count * ElementReplies.ElementOverheadBytes);
        if (Length > 1 && bytes > context.StreamedBytesMin)
        {
            Stream(context, row.Large!);
            return;
        }
        using var scratch = new ByteWriter();
        int start = context.Reply.Length;
        Begin(context.Reply);
        for (bool hasMore = true; hasMore;)
        {
            hasMore = Write(row.Read(_walk.NextRank, _walk.WantedCount, scratch), context.Reply);
            hasMore &= !ReplyLimit.FailIfExceeded(context.Reply, start);
        }
    }

    public void Stream(in ReadContext context, LargeRow row) => context.Stream(
        ContentRange.OfRanks(row, FirstRank, ranges.Max(static range => range.EndRank) - FirstRank), this);

    public override void Begin(ByteWriter to)
    {
        BeginRange(0);
        _selectedWritten = 0;
        to.ArrayHeader(Length);
    }

    public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
    {
        foreach (Range bytes in _walk.Split(packed))
        {
            var element = new ArrayElement(packed[bytes]);
            if (!TryFillUpTo(_walk.Range.PositionOf(element.Index), to))
                return true;
            if (Selected is null || (_selectedWritten < Selected.Count && Selected[_selectedWritten] == element.Index))
            {
                WriteElement(to, shape, element, protocol);
                _selectedWritten++;
            }
            _position++;
            _walk.Visited++;
        }
        if (!_walk.IsAtEnd || !TryFillUpTo(_walk.Range.Length, to))
            return true;
        if (_range == ranges.Length - 1)
            return false;
        BeginRange(_range + 1);
        return true;
    }

    private void BeginRange(int number)
    {
        _range = number;
        _walk = new RangeWalk(ranges[number]);
        _position = 0;
    }

    /// <summary>Writes the nulls before a position. Returns false if there are too many for one part.</summary>
    private bool TryFillUpTo(ulong position, ByteWriter to)
    {
        if (shape != RangeShape.Positions)
            return true;
        for (int written = 0; _position < position && written < NullsPerPartMax; written++, _position++)
            to.Null(protocol);
        return _position == position;
    }
}
