using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>
/// SET and its older variants. A plain SET does not read the key, so any in-sync replica can coordinate it.
/// </summary>
internal static class SetCommands
{
    public static IEnumerable<CommandSpec> Specs =>
        [.. PublicSpecs, Internal(InternalCommands.SetChunked, eventName: "set"), Internal(InternalCommands.Set, eventName: "new")];

    private static IEnumerable<CommandSpec> PublicSpecs =>
    [
        new()
        {
            Name = "set", Arity = -3, Kind = CommandKind.Write, KindFor = SetKind, Check = CheckSet, OnWrite = OnSet,
            SetForm = new(ValueAt: 2), TtlArgumentsMin = 5,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = KeyPositions.One, Categories = CategoryNames.StringWriteSlow,
            KeySpecFlags = ["RW access update variable_flags"], KeyFlagsForArguments = KeyFlagsOfSet,
            Group = "string", Since = "1.0.0",
            Syntax = "key value [NX | XX | IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | "
                + "IFDNE ifdne-digest] [GET] [EX seconds | PX milliseconds | EXAT unix-time-seconds | "
                + "PXAT unix-time-milliseconds | KEEPTTL]",
            Summary = "Stores a string at a key, replacing a value of any type. Options add a TTL or a condition, or "
                + "return the old value.",
        },
        new()
        {
            Name = "setnx", Arity = 3, Kind = CommandKind.ReadModifyWrite, OnWrite = OnSetNx,
            Event = "set", SetForm = new(ValueAt: 2, "NX", RepliesWithInteger: true), Traits = CommandTraits.MetadataOnly,
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            KeySpecFlags = ["OW insert"],
            Group = "string", Since = "1.0.0", Syntax = "key value",
            Summary = "Stores a string unless the key already exists.",
        },
        new()
        {
            Name = "setex", Arity = 4, Kind = CommandKind.Write, OnWrite = OnSetEx,
            Event = "set", SetForm = new(ValueAt: 3, "EX"), TtlArgumentsMin = 4,
            Check = static (request, reply) => ExpiryOption.CheckPositive(request, 2, ExpiryUnit.Seconds, reply),
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = KeyPositions.One, Categories = CategoryNames.StringWriteSlow,
            Group = "string", Since = "2.0.0", Syntax = "key seconds value",
            Summary = "Stores a string with a TTL in seconds.",
        },
        new()
        {
            Name = "psetex", Arity = 4, Kind = CommandKind.Write, OnWrite = OnPsetEx,
            Event = "set", SetForm = new(ValueAt: 3, "PX"), TtlArgumentsMin = 4,
            Check = static (request, reply) => ExpiryOption.CheckPositive(request, 2, ExpiryUnit.Milliseconds, reply),
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory, Keys = KeyPositions.One, Categories = CategoryNames.StringWriteSlow,
            Group = "string", Since = "2.6.0", Syntax = "key milliseconds value",
            Summary = "Stores a string with a TTL in milliseconds.",
        },
        new()
        {
            Name = "getset", Arity = 3, Kind = CommandKind.ReadModifyWrite, OnWrite = OnGetSet,
            Event = "set", SetForm = new(ValueAt: 2, "GET"),
            Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast, Keys = KeyPositions.One, Categories = CategoryNames.StringWrite,
            Group = "string", Since = "1.0.0", Syntax = "key value",
            Summary = "Stores a string and returns the string that it replaced.",
        },
    ];

    /// <summary>SET under an internal name, for use as a step of another command, such as RENAME.</summary>
    private static CommandSpec Internal(string name, string eventName) => PublicSpecs.First() with
    {
        Name = name,
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Event = eventName,
        SetForm = null,
    };

    /// <summary>
    /// Returns the key flags of a SET call. It needs read access if it returns or compares the old value.
    /// </summary>
    private static string KeyFlagsOfSet(CommandBuffer arguments, int commandAt)
    {
        for (int i = commandAt + 3; i < arguments.Count; i++)
        {
            if (arguments[i].Is("GET"u8) || ValueConditions.Of(arguments[i]) != ValueCondition.None)
                return "RW access update";
        }
        return "OW update";
    }

    private static CommandKind SetKind(CommandBuffer arguments)
    {
        if (arguments.Count == 3)
            return CommandKind.Write;
        bool valid = StringOptions.TryParse(arguments, 3, forGetEx: false, out StringOptions options);
        return valid && options.NeedsOldValue ? CommandKind.ReadModifyWrite : CommandKind.Write;
    }

    private static bool CheckSet(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count == 3)
            return true;
        if (!StringOptions.TryParse(request.Arguments, 3, forGetEx: false, out StringOptions options))
        {
            reply.Error(CommandErrors.Syntax);
            return false;
        }
        if (options.Condition != ValueCondition.None && request.Session is { View.Map.Level: < ClusterLevel.Collections })
        {
            reply.LimitError($"ERR IFEQ, IFNE, IFDEQ and IFDNE require cluster level {ClusterLevel.Collections}; "
                + "upgrade all nodes or raise cluster-level-max");
            return false;
        }
        return !options.HasExpiry || ExpiryOption.CheckPositive(request, options.ExpiryIndex, options.Unit, reply);
    }

    private static void OnSet(ref WriteContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count == 3)
        {
            context.SetString(arguments[2], 0);
            context.Reply.Ok();
            return;
        }
        var options = StringOptions.Of(arguments, 3, forGetEx: false);
        context.SetsExpiry = options.HasExpiry;
        if (!options.NeedsOldValue)
        {
            context.SetString(arguments[2], options.ExpiryMs(ref context));
            context.Reply.Ok();
            return;
        }
        context.CountsHitOrMiss = options.Get;
        bool refused = options.IfMissing ? context.IsLive : options.IfPresent && !context.IsLive;
        if (options.Condition != ValueCondition.None && !TryCompare(ref context, options, out refused))
            return;
        if (options.Get && !StringRow.ReplyValue(context.Row, context.IsLive, context.Request, context.Reply))
            return;
        if (!refused)
        {
            long keptExpiryMs = options.KeepExpiry && context.IsLive ? context.Row.ExpiryMs : 0;
            context.SetString(arguments[2], options.HasExpiry ? options.ExpiryMs(ref context) : keptExpiryMs);
        }
        if (options.Get)
            return;
        if (refused)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Ok();
    }

    /// <summary>
    /// Evaluates IFEQ and similar conditions, for which a missing key differs from every value. Writes an error and
    /// returns false if the key has another type or the digest is malformed.
    /// </summary>
    private static bool TryCompare(ref WriteContext context, in StringOptions options, out bool refused)
    {
        refused = options.Condition is ValueCondition.Equal or ValueCondition.EqualDigest;
        if (!context.IsLive)
            return true;
        bool isValid = ValueConditions.TryEvaluate(
            options.Condition, context.Row, context.Arguments[options.ConditionIndex], context.Reply, out bool isMet);
        refused = !isMet;
        return isValid;
    }

    private static void OnSetNx(ref WriteContext context)
    {
        if (!context.IsLive)
            context.SetString(context.Arguments[2], 0);
        context.Reply.Integer(context.IsLive ? 0 : 1);
    }

    private static void OnSetEx(ref WriteContext context) => SetWithExpiry(ref context, ExpiryUnit.Seconds);

    private static void OnPsetEx(ref WriteContext context) => SetWithExpiry(ref context, ExpiryUnit.Milliseconds);

    private static void SetWithExpiry(ref WriteContext context, ExpiryUnit unit)
    {
        context.SetsExpiry = true;
        context.SetString(context.Arguments[3], ExpiryOption.ExpiryOf(2, unit, ref context));
        context.Reply.Ok();
    }

    private static void OnGetSet(ref WriteContext context)
    {
        context.CountsHitOrMiss = true;
        if (StringRow.ReplyValue(context.Row, context.IsLive, context.Request, context.Reply))
            context.SetString(context.Arguments[2], 0);
    }
}
