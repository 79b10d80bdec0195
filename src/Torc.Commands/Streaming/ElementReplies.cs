using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Streaming;

/// <summary>
/// Streams the elements of a large hash, set, sorted set or list. A handler tries that after it has checked the key's
/// type, and writes the reply itself if the reply is short or cannot be streamed.
/// </summary>
internal static class ElementReplies
{
    /// <summary>About how much longer an element is in a reply than in its row.</summary>
    public const int ElementOverheadBytes = 32;

    /// <summary>Streams all unexpired elements.</summary>
    public static bool TryStreamAll(this in ReadContext context, ElementShape shape)
    {
        if (context.Row.Large is null || !context.IsLive)
            return false;
        var elements = new ElementReader(context.Row, context.Now.EarliestMs);
        if (!context.IsLongRange(0, elements.Remaining, out ContentRange range))
            return false;
        var format = new ElementFormat(context.Row.Kind, shape, context.Request.Protocol);
        long clockMs = HashHeader.Of(context.Row).ClockAt(context.Now.EarliestMs);
        context.Stream(range, new Producer(format, elements.Count(), clockMs, isReversed: false));
        return true;
    }

    /// <summary>Streams a range of ranks of a list or a sorted set.</summary>
    public static bool TryStreamRange(
        this in ReadContext context, ElementShape shape, int first, int count, bool isReversed = false)
    {
        if (!context.IsLongRange(first, count, out ContentRange range))
            return false;
        var format = new ElementFormat(context.Row.Kind, shape, context.Request.Protocol);
        context.Stream(range with { IsReversed = isReversed }, new Producer(format, count, clockMs: 0, isReversed));
        return true;
    }

    /// <summary>Whether a range of ranks should be streamed.</summary>
    public static bool IsLongRange(this in ReadContext context, int first, int count, out ContentRange range)
    {
        range = default;
        long overheadBytes = (long)count * ElementOverheadBytes, bytesMin = context.StreamedBytesMin;
        if (count <= 1 || context.Row.Large is not LargeRow row || row.ContentLength + overheadBytes <= bytesMin)
            return false;
        range = ContentRange.OfRanks(row, first, count);
        return range.Length + overheadBytes > bytesMin;
    }

    /// <param name="format">The form of the reply.</param>
    /// <param name="count">The number of unexpired elements.</param>
    /// <param name="clockMs">The time by which hash fields count as expired.</param>
    /// <param name="isReversed">Whether the last element comes first.</param>
    private sealed class Producer(ElementFormat format, int count, long clockMs, bool isReversed) : ReplyProducer
    {
        private readonly Stack<Range> _reversed = new();

        public override void Begin(ByteWriter to) => format.WriteHeader(to, count);

        public override bool Write(ReadOnlySpan<byte> packed, ByteWriter to)
        {
            ReadOnlySpan<byte> rest = packed;
            for (int start = 0; PackedElements.TryTake(format.Kind, ref rest, out ElementReader element);)
            {
                if (isReversed)
                    _reversed.Push(start..^rest.Length);
                else if (element.ExpiryMs == 0 || element.ExpiryMs > clockMs)
                    format.Write(to, element);
                start = packed.Length - rest.Length;
            }
            while (_reversed.TryPop(out Range element))
                format.Write(to, PackedElements.Read(format.Kind, packed[element]));
            return true;
        }
    }
}
