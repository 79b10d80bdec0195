using System.Globalization;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Collections;

/// <summary>
/// HSCAN, SSCAN and ZSCAN. As in Redis, a small collection is returned whole. The cursor is then ignored, because it
/// may date from when the collection was large.
/// </summary>
internal static class ElementScan
{
    private const int CountDefault = 10, CountMax = 1 << 20, CursorBytesMax = 20;

    private ref struct Options
    {
        public ReadOnlySpan<byte> Pattern;
        public bool HasPattern;
        public bool OmitsValues;
        public int Count;
    }

    public static bool Check(Request request, ByteWriter reply, RowKind kind)
    {
        ReadOnlySpan<byte> error = TryParse(request.Arguments, kind, out Options options);
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty && GlobPattern.Check(options.Pattern, reply)
            && (kind != RowKind.SortedSet || !options.OmitsValues || Redis8Options.CheckClusterLevel(request, "NOSCORES", reply));
    }

    public static void Answer(in ReadContext context, RowKind kind)
    {
        TryParse(context.Arguments, kind, out Options options);
        if (context.IsLive && context.Row.Kind == kind && context.Row.Large is LargeRow large)
        {
            using var batch = new ByteWriter();
            ulong cursor = large.Scan(ulong.Parse(context.Arguments[2], NumberStyles.None, CultureInfo.InvariantCulture), options.Count, batch);
            long clockMs = HashHeader.Of(context.Row).ClockAt(context.Now.EarliestMs);
            Answer(context, kind, options, cursor, new ElementReader(kind, batch.Written, clockMs));
            return;
        }
        if (context.TryElements(kind, out ElementReader elements))
            Answer(context, kind, options, cursor: 0, elements);
    }

    private static void Answer(in ReadContext context, RowKind kind, in Options options, ulong cursor, ElementReader elements)
    {
        GlobPattern? pattern = options.HasPattern ? new GlobPattern(options.Pattern) : null;
        int found = 0;
        for (ElementReader counter = elements; counter.MoveNext();)
            found += Matches(pattern, counter) ? 1 : 0;
        bool hasPairs = kind != RowKind.Set && !options.OmitsValues;
        context.Reply.ArrayHeader(2);
        Span<byte> text = stackalloc byte[CursorBytesMax];
        cursor.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        context.Reply.Bulk(text[..length]);
        context.Reply.ArrayHeader(hasPairs ? found * 2 : found);
        int start = context.Reply.Length;
        while (elements.MoveNext())
        {
            if (!Matches(pattern, elements))
                continue;
            context.Reply.Bulk(elements.Name);
            if (hasPairs && kind == RowKind.Hash)
                context.Reply.Bulk(elements.Value);
            else if (hasPairs)
                context.Reply.Double(elements.Score, RespProtocol.Resp2); // text in both protocols, as in Redis
        }
        if (kind == RowKind.Set)
            IntegerOrder.Sort(context.Reply, start, found);
    }

    private static bool Matches(GlobPattern? pattern, in ElementReader elements) => pattern?.Matches(elements.Name) ?? true;

    private static ReadOnlySpan<byte> TryParse(CommandBuffer arguments, RowKind kind, out Options options)
    {
        options = new Options { Count = CountDefault };
        if (!ulong.TryParse(arguments[2], NumberStyles.None, CultureInfo.InvariantCulture, out _))
            return "ERR invalid cursor"u8;
        for (int i = 3; i < arguments.Count; i++)
        {
            bool isNoValues = arguments[i].Is("NOVALUES"u8), isNoScores = arguments[i].Is("NOSCORES"u8);
            if (isNoValues && kind != RowKind.Hash)
                return "ERR NOVALUES option can only be used in HSCAN"u8;
            if (isNoScores && kind != RowKind.SortedSet)
                return "ERR NOSCORES option can only be used in ZSCAN"u8;
            if (isNoValues || isNoScores)
            {
                options.OmitsValues = true;
                continue;
            }
            if (i + 1 == arguments.Count)
                return CommandErrors.Syntax;
            if (arguments[i].Is("MATCH"u8))
            {
                options.HasPattern = true;
                options.Pattern = arguments[++i];
            }
            else if (arguments[i].Is("COUNT"u8))
            {
                if (!ArgumentText.TryInteger(arguments[++i], out long count))
                    return CommandErrors.NotInteger;
                if (count < 1)
                    return CommandErrors.Syntax;
                options.Count = (int)Math.Min(count, CountMax);
            }
            else
            {
                return CommandErrors.Syntax;
            }
        }
        return default;
    }
}
