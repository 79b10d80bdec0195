using Torc.Commands.Strings;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Keys;

/// <summary>
/// Commands that set, clear and report a key's TTL. The coordinator's clock decides whether a key has expired.
/// </summary>
internal static class ExpiryCommands
{
    private const CommandTraits WriteTraits = CommandTraits.MetadataOnly | CommandTraits.ChangesOnlyExpiry;
    private const string ExpireSyntaxTail = " [NX | XX | GT | LT]";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Expire("expire", "1.0.0", ExpiryUnit.Seconds, "key seconds",
            "Makes a key expire after the given number of seconds.")
            with { Traits = WriteTraits },
        Expire("pexpire", "2.6.0", ExpiryUnit.Milliseconds, "key milliseconds",
            "Makes a key expire after the given number of milliseconds.")
            with { Event = "expire", Traits = WriteTraits },
        Expire("expireat", "1.2.0", ExpiryUnit.UnixSeconds, "key unix-time-seconds",
            "Makes a key expire at a Unix time, given in seconds.")
            with { Event = "expire", Traits = WriteTraits },
        Expire("pexpireat", "2.6.0", ExpiryUnit.UnixMilliseconds, "key unix-time-milliseconds",
            "Makes a key expire at a Unix time, given in milliseconds.")
            with { Event = "expire", Traits = WriteTraits },
        new()
        {
            Name = "persist", Arity = 2, Kind = CommandKind.ReadModifyWrite, OnWrite = OnPersist,
            Traits = WriteTraits,
            Flags = CommandFlags.Write | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.KeyspaceWrite,
            KeySpecFlags = ["RW update"],
            Since = "2.2.0", Syntax = "key", Summary = "Clears a key's TTL, so that it no longer expires.",
        },
        TtlQuery("ttl", "1.0.0", OnTtl,
            "Reports how many seconds remain until a key expires: -1 if it has no TTL, and -2 if it is missing.")
            with { Traits = CommandTraits.MetadataOnly },
        TtlQuery("pttl", "2.6.0", OnPttl, "Like TTL, but in milliseconds.")
            with { Traits = CommandTraits.MetadataOnly },
        TtlQuery("expiretime", "7.0.0", OnExpireTime,
            "Reports when a key expires, in Unix seconds: -1 if it has no TTL, and -2 if it is missing.")
            with { Traits = CommandTraits.MetadataOnly },
        TtlQuery("pexpiretime", "7.0.0", OnPexpireTime, "Like EXPIRETIME, but in Unix milliseconds.")
            with { Traits = CommandTraits.MetadataOnly },
    ];

    private static CommandSpec Expire(string name, string since, ExpiryUnit unit, string syntax, string summary) => new()
    {
        Name = name,
        Arity = -3,
        Kind = CommandKind.ReadModifyWrite,
        TtlArgumentsMin = 3,
        Check = (request, reply) => CheckExpire(request, unit, reply),
        OnWrite = (ref WriteContext context) => OnExpire(ref context, unit),
        Flags = CommandFlags.Write | CommandFlags.Fast,
        Keys = KeyPositions.One,
        KeySpecFlags = ["RW update"],
        Categories = CategoryNames.KeyspaceWrite,
        Since = since,
        Syntax = syntax + ExpireSyntaxTail,
        Summary = summary,
    };

    private static CommandSpec TtlQuery(string name, string since, ReadHandler handler, string summary) => new()
    {
        Name = name,
        Arity = 2,
        Kind = CommandKind.Read,
        OnRead = handler,
        Flags = CommandFlags.ReadOnly | CommandFlags.Fast | CommandFlags.NoTouch,
        Tips = name is "ttl" or "pttl" ? CommandTips.Nondeterministic : [],
        Keys = KeyPositions.One,
        Categories = CategoryNames.KeyspaceRead,
        Since = since,
        Syntax = "key",
        Summary = summary,
    };

    private static ExpiryConditions ConditionsOf(CommandBuffer arguments)
    {
        var conditions = ExpiryConditions.None;
        for (int i = 3; i < arguments.Count; i++)
            conditions |= ExpiryCondition.Of(arguments[i]);
        return conditions;
    }

    private static bool CheckExpire(Request request, ExpiryUnit unit, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        for (int i = 3; i < arguments.Count; i++)
        {
            if (ExpiryCondition.Of(arguments[i]) != ExpiryConditions.None)
                continue;
            reply.Error($"ERR Unsupported option {arguments[i].Text()}");
            return false;
        }
        if (ExpiryCondition.FindConflict(ConditionsOf(arguments)) is { } conflict)
            reply.Error(conflict);
        else if (!ArgumentText.TryInteger(arguments[2], out long amount))
            reply.Error(CommandErrors.NotInteger);
        else if (!ExpiryOption.TryMilliseconds(amount, unit, out _))
            reply.Error(CommandErrors.InvalidExpiry(request.Spec));
        else
            return true;
        return false;
    }

    private static void OnExpire(ref WriteContext context, ExpiryUnit unit)
    {
        bool valid = ExpiryOption.TryMilliseconds(ArgumentText.Integer(context.Arguments[2]), unit, out long ms);
        Check.That(valid);
        long expiry = ExpiryOption.ToExpiry(ms, unit, ref context);
        bool applies = context.IsLive && ExpiryCondition.Applies(ConditionsOf(context.Arguments), context.Row.ExpiryMs, expiry);
        if (applies && expiry <= context.Now.EarliestMs)
            context.DeleteForPastTtl();
        else if (applies)
            context.SetExpiry(expiry);
        context.Reply.Integer(applies ? 1 : 0);
    }

    private static void OnPersist(ref WriteContext context)
    {
        bool applies = context.IsLive && context.Row.HasExpiry;
        if (applies)
            context.SetExpiry(0);
        context.Reply.Integer(applies ? 1 : 0);
    }

    private static void OnTtl(in ReadContext context) => Answer(context, fromNow: true, inSeconds: true);

    private static void OnPttl(in ReadContext context) => Answer(context, fromNow: true, inSeconds: false);

    private static void OnExpireTime(in ReadContext context) => Answer(context, fromNow: false, inSeconds: true);

    private static void OnPexpireTime(in ReadContext context) => Answer(context, fromNow: false, inSeconds: false);

    private static void Answer(in ReadContext context, bool fromNow, bool inSeconds)
    {
        if (!context.IsLive)
        {
            context.Reply.Integer(-2);
            return;
        }
        if (!context.Row.HasExpiry)
        {
            context.Reply.Integer(-1);
            return;
        }
        long ms = fromNow ? context.Now.MsUntil(context.Row.ExpiryMs) : context.Row.ExpiryMs;
        context.Reply.Integer(inSeconds ? ms / 1000 + (ms % 1000 >= 500 ? 1 : 0) : ms);
    }
}
