using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>Commands that return a string or part of it. Some also delete the key or change its TTL.</summary>
internal static class GetCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "get", Arity = 2, Kind = CommandKind.Read, OnRead = OnGet,
            Traits = CommandTraits.ReturnsString,
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringRead,
            Group = "string", Since = "1.0.0", Syntax = "key",
            Summary = "Reads a string, or returns nil if the key is missing.",
        },
        new()
        {
            Name = "getdel", Arity = 2, Kind = CommandKind.ReadModifyWrite, OnWrite = OnGetDel,
            Event = "del",
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            KeySpecFlags = ["RW access delete"],
            Group = "string", Since = "6.2.0", Syntax = "key",
            Summary = "Reads a string and deletes its key in one step.",
        },
        new()
        {
            Name = "getex", Arity = -2, Kind = CommandKind.ReadModifyWrite, KindFor = GetExKind, Check = CheckGetEx, OnRead = OnGet, OnWrite = OnGetEx,
            Event = "expire", TtlArgumentsMin = 4, Traits = CommandTraits.ChangesOnlyExpiry,
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            Group = "string", Since = "6.2.0",
            Syntax = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]",
            Summary = "Reads a string, and optionally sets or clears its TTL.",
        },
        new()
        {
            Name = "strlen", Arity = 2, Kind = CommandKind.Read, OnRead = OnStrLen,
            Traits = CommandTraits.MetadataOnly,
            Flags = CommandFlags.ReadOnly | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringRead,
            KeySpecFlags = ["RO"],
            Group = "string", Since = "2.2.0", Syntax = "key", Summary = "Reports how many bytes a string holds.",
        },
        Range("getrange", "2.4.0", "Reads the bytes of a string from start to end, inclusive."),
        Range("substr", "1.0.0", "The older name of GETRANGE."),
    ];

    private static CommandSpec Range(string name, string since, string summary) => new()
    {
        Name = name,
        Arity = 4,
        Kind = CommandKind.Read,
        OnRead = OnGetRange,
        Check = CheckRange,
        Flags = CommandFlags.ReadOnly,
        Keys = KeyPositions.One,
        Categories = CategoryNames.StringReadSlow,
        Group = "string",
        Since = since,
        Syntax = "key start end",
        Complexity = "O(N) for N bytes returned",
        Summary = summary,
    };

    private static void OnGet(in ReadContext context) => StringRow.ReplyValue(context.Row, context.IsLive, context.Request, context.Reply);

    private static void OnStrLen(in ReadContext context)
    {
        if (StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            context.Reply.Integer(value.Length);
    }

    private static bool CheckRange(Request request, ByteWriter reply) => ArgumentText.AreIntegers(request, 2, 3, reply);

    private static void OnGetRange(in ReadContext context)
    {
        if (!StringRow.TryGetParts(context.Row, context.IsLive, context.Reply, out StringParts value))
            return;
        long start = ArgumentText.Integer(context.Arguments[2]);
        long end = ArgumentText.Integer(context.Arguments[3]);
        // Redis compares two negative offsets before clamping them, so a reversed range is empty even if both would
        // clamp to the first byte.
        bool empty = value.Length == 0 || (start < 0 && end < 0 && start > end);
        start = Math.Max(start < 0 ? start + value.Length : start, 0);
        end = Math.Max(end < 0 ? end + value.Length : end, 0);
        end = Math.Min(end, value.Length - 1);
        if (empty || start > end)
            context.Reply.Bulk(""u8);
        else
            context.Reply.Bulk(value.Slice((int)start, (int)(end - start) + 1));
    }

    private static void OnGetDel(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (StringRow.ReplyValue(context.Row, context.IsLive, context.Request, context.Reply) && context.IsLive)
            context.Delete();
    }

    private static CommandKind GetExKind(CommandBuffer arguments) =>
        arguments.Count == 2 ? CommandKind.Read : CommandKind.ReadModifyWrite;

    private static bool CheckGetEx(Request request, ByteWriter reply)
    {
        if (StringOptions.TryParse(request.Arguments, 2, forGetEx: true, out StringOptions options))
            return !options.HasExpiry || ExpiryOption.CheckPositive(request, options.ExpiryIndex, options.Unit, reply);
        reply.Error(CommandErrors.Syntax);
        return false;
    }

    private static void OnGetEx(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (!StringRow.ReplyValue(context.Row, context.IsLive, context.Request, context.Reply) || !context.IsLive)
            return;
        var options = StringOptions.Of(context.Arguments, 2, forGetEx: true);
        long expiryMs = options.ExpiryMs(ref context);
        if (options.HasExpiry && expiryMs <= context.Now.EarliestMs)
            context.DeleteForPastTtl();
        else if (options.HasExpiry || context.Row.HasExpiry)
            context.SetExpiry(expiryMs);
    }
}
