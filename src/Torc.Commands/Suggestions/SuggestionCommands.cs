using Torc.Commands.Collections;
using Torc.Core.Rows;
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
    private static readonly string InvalidTextError =
        $"ERR a suggestion must be UTF-8 text of 1 to {Suggestion.TextBytesMax} bytes";
    private static readonly string CountError = $"ERR MAX must be a number from 1 to {CountMax}";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Family.Update("ft.sugadd", -4, "1.0.0", "key string score [INCR] [PAYLOAD payload]", OnAdd, "RW update",
            "Adds a suggestion to an autocomplete dictionary, or changes its score, and returns the dictionary's "
                + "size."),
        Family.Update("ft.sugdel", 3, "1.0.0", "key string", OnDelete, "RW delete",
            "Removes a suggestion from a dictionary. Removing the last suggestion deletes the key.", usesMemory: false),
        Family.Read("ft.suglen", 2, "1.0.0", "key", OnLength,
            "Counts a dictionary's suggestions.", isFast: true, keyFlags: "RO"),
        Family.Read(
            "ft.sugget", -3, "1.0.0", "key prefix [FUZZY] [WITHSCORES] [WITHPAYLOADS] [MAX max]", OnGet,
            "Returns the best suggestions (five by default) that start with a prefix, ignoring case. FUZZY allows one "
                + "wrong, missing or extra character."),
    ];

    private static void OnLength(in ReadContext context)
    {
        if (context.TryElements(Kind, out ElementReader entries))
            context.Reply.Integer(entries.Remaining);
    }

    private static void OnAdd(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (ParseAddOptions(arguments, out double given, out bool increments, out ReadOnlySpan<byte> payload) is { } error)
        {
            context.Reply.Error(error, isLimit: error == InvalidTextError);
            return;
        }
        if (!context.TryOpenElements(Kind, out ElementTable entries))
            return;
        bool exists = Find(context, out int rank);
        Suggestion old = exists ? new Suggestion(entries.Name(entries.SlotOfRank(rank))) : default;
        float score = (float)given + (increments ? old.Score : 0);
        byte[] element = Suggestion.Pack(arguments[2], score, payload.IsEmpty ? old.Payload : payload);
        if (exists)
            entries.SetName(entries.SlotOfRank(rank), element);
        else
            entries.Insert(rank, element);
        if (float.IsFinite(score))
            context.Reply.Integer(entries.Count);
        else
            context.Reply.Error("ERR invalid score"u8);
        context.StoreIf(float.IsFinite(score), Kind, ref entries);
    }

    private static string? ParseAddOptions(CommandBuffer arguments, out double score, out bool increments, out ReadOnlySpan<byte> payload)
    {
        increments = false;
        payload = default;
        if (!ArgumentText.TryDouble(arguments[3], out score))
            return "ERR invalid score";
        for (int at = 4; at < arguments.Count; at++)
        {
            if (arguments[at].Is("INCR"u8))
                increments = true;
            else if (arguments[at].Is("PAYLOAD"u8) && at + 1 < arguments.Count)
                payload = arguments[++at];
            else
                return CommandErrors.Syntax.Text();
        }
        return arguments[2].Length > 0 && Suggestion.IsText(arguments[2]) ? null : InvalidTextError;
    }

    private static void OnDelete(ref WriteContext context)
    {
        if (!context.TryOpenElements(Kind, out ElementTable entries))
            return;
        int rank = 0;
        bool exists = Suggestion.IsText(context.Arguments[2]) && Find(context, out rank);
        if (exists)
            entries.Remove(entries.SlotOfRank(rank));
        context.StoreIf(exists, Kind, ref entries);
        context.Reply.Integer(exists ? 1 : 0);
    }

    /// <summary>Returns whether the command's suggestion exists, and gets its position or insertion point.</summary>
    private static bool Find(scoped in WriteContext context, out int rank)
    {
        ElementReader entries = context.IsLive ? new ElementReader(context.Row, 0) : new ElementReader(Kind, default, 0);
        ReadOnlySpan<byte> text = context.Arguments[2];
        int count = entries.Remaining;
        Suggestion.Seek(ref entries, Suggestion.Fold(text), text);
        rank = count - entries.Remaining;
        return entries.MoveNext() && new Suggestion(entries.Name).Text.SequenceEqual(text);
    }

    private static void OnGet(in ReadContext context)
    {
        if (ParseGetOptions(context.Arguments, out GetOptions options) is { } error)
            context.Reply.Error(error, isLimit: error == InvalidTextError || error == CountError);
        else if (!context.TryElements(Kind, out ElementReader entries))
            return;
        else if (SuggestionSearch.Best(entries, context.Arguments[2], options.IsFuzzy, options.Count) is { } best)
            Answer(context, entries, best, options);
        else
            context.Reply.LimitError($"ERR the prefix requires examining more than {SuggestionSearch.StepsMax} "
                + "suggestions; use a longer prefix");
    }

    private static string? ParseGetOptions(CommandBuffer arguments, out GetOptions options)
    {
        options = new GetOptions(CountDefault);
        for (int at = 3; at < arguments.Count; at++)
        {
            if (arguments[at].Is("FUZZY"u8))
                options.IsFuzzy = true;
            else if (arguments[at].Is("WITHSCORES"u8))
                options.HasScores = true;
            else if (arguments[at].Is("WITHPAYLOADS"u8))
                options.HasPayloads = true;
            else if (!arguments[at].Is("MAX"u8) || at + 1 == arguments.Count)
                return CommandErrors.Syntax.Text();
            else if (ArgumentText.TryInteger(arguments[++at], out long count) && count is >= 1 and <= CountMax)
                options.Count = (int)count;
            else
                return CountError;
        }
        return Suggestion.IsText(arguments[2]) ? null : InvalidTextError;
    }

    private static void Answer(in ReadContext context, ElementReader entries, List<(int Rank, float Score)> best, GetOptions options)
    {
        (ByteWriter reply, int start) = (context.Reply, context.Reply.Length);
        reply.ArrayHeader(best.Count * (1 + (options.HasScores ? 1 : 0) + (options.HasPayloads ? 1 : 0)));
        foreach ((int rank, float score) in best)
        {
            ElementReader found = entries;
            found.Skip(rank);
            found.MoveNext();
            var entry = new Suggestion(found.Name);
            reply.Bulk(entry.Text);
            if (options.HasScores)
                reply.Double(score, context.Request.Protocol);
            if (options.HasPayloads && entry.Payload.IsEmpty)
                reply.Null(context.Request.Protocol);
            else if (options.HasPayloads)
                reply.Bulk(entry.Payload);
            if (ReplyLimit.FailIfExceeded(reply, start))
                return;
        }
    }

    private record struct GetOptions(int Count, bool IsFuzzy = false, bool HasScores = false, bool HasPayloads = false);
}
