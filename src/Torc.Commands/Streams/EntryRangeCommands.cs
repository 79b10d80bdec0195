using Torc.Commands.Collections;
using Torc.Core.Rows.Streams;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Streams;

/// <summary>XRANGE and XREVRANGE.</summary>
internal static class EntryRangeCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("xrange", "key start end [COUNT count]", isReversed: false,
            "Reads the stream entries between two IDs, oldest first."),
        Make("xrevrange", "key end start [COUNT count]", isReversed: true,
            "Reads the stream entries between two IDs, newest first."),
    ];

    private struct Options
    {
        public StreamId From, To;
        public long? Count;
    }

    private static CommandSpec Make(string name, string syntax, bool isReversed, string summary) => EntryCommands.Family.Read(
        name, -4, "5.0.0", syntax, (in ReadContext context) => OnRange(context, isReversed), summary,
        check: (request, reply) => CheckRange(request, isReversed, reply));

    private static bool CheckRange(Request request, bool isReversed, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, isReversed, out _);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, bool isReversed, out Options options)
    {
        options = default;
        ReadOnlySpan<byte> error = StreamIdText.TryParseBound(arguments[isReversed ? 3 : 2], isStart: true, out options.From);
        if (error.IsEmpty)
            error = StreamIdText.TryParseBound(arguments[isReversed ? 2 : 3], isStart: false, out options.To);
        for (int i = 4; i < arguments.Count && error.IsEmpty; i += 2)
        {
            if (i + 1 == arguments.Count || !arguments[i].Is("COUNT"u8))
                return CommandErrors.Syntax;
            if (!ArgumentText.TryInteger(arguments[i + 1], out long count))
                return CommandErrors.NotInteger;
            options.Count = Math.Max(count, 0);
        }
        return error;
    }

    private static void OnRange(in ReadContext context, bool isReversed)
    {
        if (!context.TryStream(out StreamView stream))
            return;
        TryParse(context.Arguments, isReversed, out Options options);
        if (FeedGapCheck.Of(context).RefusesReadFrom(options.From, stream))
            return;
        StreamEntries entries = stream.Entries(options.From, options.To);
        int countMax = StreamReplies.LimitOf(options.Count ?? 0);
        var range = new EntryRange(options.From, options.To, countMax, isReversed);
        if (context.IsLive && options.Count == 0)
            context.Reply.NullArray(context.Request.Protocol);
        else if (range.IsLong(context, stream))
            range.Stream(context, stream, prefix: []);
        else if (isReversed)
            AnswerBackwards(context.Reply, stream.Backwards(options.From, options.To), entries.CountUpTo(countMax));
        else
            context.Reply.Entries(entries, countMax, context.Reply.Length);
    }

    private static void AnswerBackwards(ByteWriter reply, StreamEntriesBackwards entries, int count)
    {
        int start = reply.Length;
        reply.ArrayHeader(count);
        while (count-- > 0 && !ReplyLimit.FailIfExceeded(reply, start) && entries.MoveNext())
            reply.Entry(entries.Id, entries.Fields);
    }
}
