using Torc.Commands.Collections;
using Torc.Core.Cells;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Suggestions;

/// <summary>
/// The autocomplete commands. A dictionary is a key with its own data type, and is independent of indexes.
/// </summary>
internal static class SuggestionCommands
{
    private const RowKind Kind = RowKind.Suggestions;
    private const int CountDefault = 5, CountMax = 10_000;

    private static readonly CollectionFamily Family = new("suggestion", "search",
        "the number of suggestions that share the prefix");
    private static readonly string NoText =
        $"ERR a suggestion must be UTF-8 text of 1 to {Suggestion.TextBytesMax} bytes";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Change("ft.sugadd", -4, "1.0.0", "key string score [INCR] [PAYLOAD payload]", OnAdd, "RW update",
            "Adds a suggestion to an autocomplete dictionary, or changes its score, and returns the dictionary's "
                + "size."),
        Family.Change("ft.sugdel", 3, "1.0.0", "key string", OnDelete, "RW delete",
            "Removes a suggestion from a dictionary. Removing the last suggestion deletes the key.", grows: false),
        Family.Read("ft.suglen", 2, "1.0.0", "key", OnLength,
            "Counts a dictionary's suggestions.", isFast: true, uses: "RO"),
        Family.Read(
            "ft.sugget", -3, "1.0.0", "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max]", OnGet,
            "Returns the best suggestions (five by default) that start with a prefix, ignoring case. FUZZY allows one "
                + "wrong, missing or extra character."),
    ];

    private static void OnLength(in ReadContext context)
    {
        if (context.TryElements(Kind, out ElementReader entries))
            context.Reply.Integer(entries.Left);
    }

    private static void OnAdd(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (ReadAddition(arguments, out double given, out bool adds, out ReadOnlySpan<byte> payload) is { } error)
        {
            context.Reply.Error(error);
            return;
        }
        if (!context.TryPartialElements(Kind, out ElementTable entries))
            return;
        bool isThere = Find(context, out int rank);
        Suggestion old = isThere ? new Suggestion(entries.Name(entries.At(rank))) : default;
        float score = (float)given + (adds ? old.Score : 0);
        byte[] element = Suggestion.Pack(arguments[2], score, payload.IsEmpty ? old.Payload : payload);
        if (isThere)
            entries.SetName(entries.At(rank), element);
        else
            entries.Insert(rank, element);
        if (float.IsFinite(score))
            context.Reply.Integer(entries.Count);
        else
            context.Reply.Error("ERR invalid score"u8);
        context.StoreIf(float.IsFinite(score), Kind, ref entries);
    }

    private static string? ReadAddition(CommandBuffer arguments, out double score, out bool adds, out ReadOnlySpan<byte> payload)
    {
        adds = false;
        payload = default;
        if (!ArgumentText.TryDouble(arguments[3], out score))
            return "ERR invalid score";
        for (int place = 4; place < arguments.Count; place++)
        {
            if (arguments[place].Is("INCR"u8))
                adds = true;
            else if (arguments[place].Is("PAYLOAD"u8) && place + 1 < arguments.Count)
                payload = arguments[++place];
            else
                return CommandErrors.Syntax.Text();
        }
        return arguments[2].Length > 0 && Suggestion.IsText(arguments[2]) ? null : NoText;
    }

    private static void OnDelete(ref WriteContext context)
    {
        if (!context.TryPartialElements(Kind, out ElementTable entries))
            return;
        int rank = 0;
        bool isThere = Suggestion.IsText(context.Arguments[2]) && Find(context, out rank);
        if (isThere)
            entries.Remove(entries.At(rank));
        context.StoreIf(isThere, Kind, ref entries);
        context.Reply.Integer(isThere ? 1 : 0);
    }

    /// <summary>Returns whether the command's suggestion exists, and gets its position or insertion point.</summary>
    private static bool Find(scoped in WriteContext context, out int rank)
    {
        ElementReader entries = context.IsLive ? new ElementReader(context.Row, 0) : new ElementReader(Kind, default, 0);
        ReadOnlySpan<byte> text = context.Arguments[2];
        int count = entries.Left;
        Suggestion.Seek(ref entries, Suggestion.Fold(text), text);
        rank = count - entries.Left;
        return entries.MoveNext() && new Suggestion(entries.Name).Text.SequenceEqual(text);
    }

    private static void OnGet(in ReadContext context)
    {
        if (ReadWish(context.Arguments, out Wish wish) is { } error)
            context.Reply.Error(error);
        else if (!context.TryElements(Kind, out ElementReader entries))
            return;
        else if (SuggestionSearch.Best(entries, context.Arguments[2], wish.IsFuzzy, wish.Count) is { } best)
            Answer(context, entries, best, wish);
        else
            context.Reply.Error($"ERR the prefix requires examining more than {SuggestionSearch.StepsMax} suggestions; "
                + "use a longer prefix");
    }

    private static string? ReadWish(CommandBuffer arguments, out Wish wish)
    {
        wish = new Wish(CountDefault);
        for (int place = 3; place < arguments.Count; place++)
        {
            if (arguments[place].Is("FUZZY"u8))
                wish.IsFuzzy = true;
            else if (arguments[place].Is("WITHSCORES"u8))
                wish.HasScores = true;
            else if (arguments[place].Is("WITHPAYLOADS"u8))
                wish.HasPayloads = true;
            else if (!arguments[place].Is("MAX"u8) || place + 1 == arguments.Count)
                return CommandErrors.Syntax.Text();
            else if (ArgumentText.TryInteger(arguments[++place], out long count) && count is >= 1 and <= CountMax)
                wish.Count = (int)count;
            else
                return $"ERR MAX must be a number from 1 to {CountMax}";
        }
        return Suggestion.IsText(arguments[2]) ? null : NoText;
    }

    private static void Answer(in ReadContext context, ElementReader entries, List<(int Rank, float Score)> best, Wish wish)
    {
        (ByteWriter reply, int start) = (context.Reply, context.Reply.Length);
        reply.ArrayHeader(best.Count * (1 + (wish.HasScores ? 1 : 0) + (wish.HasPayloads ? 1 : 0)));
        foreach ((int rank, float score) in best)
        {
            ElementReader found = entries;
            found.Skip(rank);
            found.MoveNext();
            var entry = new Suggestion(found.Name);
            reply.Bulk(entry.Text);
            if (wish.HasScores)
                reply.Double(score, context.Request.Protocol);
            if (wish.HasPayloads && entry.Payload.IsEmpty)
                reply.Null(context.Request.Protocol);
            else if (wish.HasPayloads)
                reply.Bulk(entry.Payload);
            if (ReplyLimit.IsOver(reply, start))
                return;
        }
    }

    private record struct Wish(int Count, bool IsFuzzy = false, bool HasScores = false, bool HasPayloads = false);
}
