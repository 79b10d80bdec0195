using Torc.Commands.Streaming;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>The entries that XRANGE, XREVRANGE or XREAD returns, in an inclusive range of IDs.</summary>
internal readonly record struct EntryRange(StreamId From, StreamId To, int CountMax, bool IsReversed = false)
{
    /// <summary>Whether the reply should be streamed. It reads no more entries than a shorter reply can have.</summary>
    public bool IsLong(in ReadContext context, in StreamView stream)
    {
        long bytesLeft = context.StreamedBytesMin;
        if (bytesLeft == long.MaxValue || CountMax == 1)
            return false;
        if (IsReversed)
        {
            StreamEntriesBackwards backwards = stream.Backwards(From, To);
            for (int count = 0; count < CountMax && bytesLeft >= 0 && backwards.MoveNext(); count++)
                bytesLeft -= ReplyBytesOf(backwards.Fields);
            return bytesLeft < 0;
        }
        StreamEntries entries = stream.Entries(From, To);
        for (int count = 0; count < CountMax && bytesLeft >= 0 && entries.MoveNext(); count++)
            bytesLeft -= ReplyBytesOf(entries.Fields);
        return bytesLeft < 0;
    }

    /// <summary>Streams the entries, after the bytes with which the reply begins.</summary>
    public void Stream(in ReadContext context, in StreamView stream, byte[] prefix)
    {
        bool hasAll = From <= stream.FirstId && To >= stream.LastId;
        context.Stream(
            ContentRange.OfEntries(stream, From, To) with { IsReversed = IsReversed },
            new EntryProducer(this, prefix, hasAll ? Math.Min(stream.Count, CountMax) : null));
    }

    private static long ReplyBytesOf(in StreamFields fields) =>
        fields.PackedBytes + ((1L + fields.Remaining) * ElementReplies.ElementOverheadBytes);
}

/// <summary>Streams an <see cref="EntryRange"/>.</summary>
/// <param name="range">The entries.</param>
/// <param name="prefix">The bytes that precede them.</param>
/// <param name="knownCount">Their number, or null if they have to be counted first.</param>
internal sealed class EntryProducer(EntryRange range, byte[] prefix, int? knownCount) : ReplyProducer
{
    private int _count = knownCount ?? 0;
    private int _written;

    public override bool NeedsMeasuring { get; } = knownCount is null;

    public override bool Measure(ReadOnlySpan<byte> packed)
    {
        _count += new StreamPiece(packed).Entries(range.From, range.To).CountUpTo(range.CountMax - _count);
        return _count < range.CountMax;
    }

    public override void Begin(ByteWriter to)
    {
        _written = 0;
        to.Write(prefix);
        to.ArrayHeader(_count);
    }

    public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
    {
        if (range.IsReversed)
        {
            StreamEntriesBackwards backwards = new StreamPiece(packed).Backwards(range.From, range.To);
            for (; _written < _count && backwards.MoveNext(); _written++)
                to.Entry(backwards.Id, backwards.Fields);
        }
        else
        {
            StreamEntries entries = new StreamPiece(packed).Entries(range.From, range.To);
            for (; _written < _count && entries.MoveNext(); _written++)
                to.Entry(entries.Id, entries.Fields);
        }
        return _written < _count;
    }
}
