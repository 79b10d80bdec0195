using System.Globalization;
using Torc.Core.Rows.Counters;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>INCR and related commands. As in Redis, a counter is a string that holds a decimal number.</summary>
internal static class CounterCommands
{
    private const int IntegerBytesMax = 20;

    public static ReadOnlySpan<byte> OverflowError => "ERR increment or decrement would overflow"u8;

    public static IEnumerable<CommandSpec> Specs =>
    [
        SumSpec,
        BoundedIncrementCommand.Spec,
        Counter("incr", 2, "1.0.0", "key", OnIncrement, null,
            "Adds 1 to a counter and returns the result. A missing key counts as 0.")
            with { Event = "incrby", IncrementSign = 1 },
        Counter("decr", 2, "1.0.0", "key", OnDecrement, null,
            "Subtracts 1 from a counter and returns the result. A missing key counts as 0.")
            with { Event = "incrby", IncrementSign = -1 },
        Counter("incrby", 3, "1.0.0", "key increment", OnIncrementBy, CheckIncrement,
            "Adds an integer to a counter and returns the result. A missing key counts as 0.")
            with { Event = "incrby", IncrementSign = 1 },
        Counter("decrby", 3, "1.0.0", "key decrement", OnDecrementBy, CheckDecrement,
            "Subtracts an integer from a counter and returns the result. A missing key counts as 0.")
            with { Event = "incrby", IncrementSign = -1 },
        Counter("incrbyfloat", 3, "2.6.0", "key increment", OnIncrementByFloat, CheckFloat,
            "Adds a floating-point number to a counter and returns the result. A missing key counts as 0."),
    ];

    private static CommandSpec Counter(string name, int arity, string since, string syntax, WriteHandler handler, ArgumentCheck? check, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.ReadModifyWrite,
        OnWrite = handler,
        Traits = CommandTraits.MergesAcrossDataCenters,
        Check = check,
        Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast,
        Keys = KeyPositions.One,
        Categories = CategoryNames.StringWrite,
        Group = "string",
        Since = since,
        Syntax = syntax,
        Summary = summary + " Each update is counted once, whichever node or data center receives it.",
    };

    private static bool CheckIncrement(Request request, ByteWriter reply) => ArgumentText.AreIntegers(request, 2, 2, reply);

    private static bool CheckDecrement(Request request, ByteWriter reply)
    {
        if (!ArgumentText.TryInteger(request.Arguments[2], out long decrement))
        {
            reply.Error(CommandErrors.NotInteger);
            return false;
        }
        if (decrement != long.MinValue)
            return true;
        reply.Error("ERR decrement would overflow"u8);
        return false;
    }

    private static void OnIncrement(ref WriteContext context) => Add(ref context, 1);

    private static void OnDecrement(ref WriteContext context) => Add(ref context, -1);

    private static void OnIncrementBy(ref WriteContext context) => Add(ref context, ArgumentText.Integer(context.Arguments[2]));

    private static void OnDecrementBy(ref WriteContext context) => Add(ref context, -ArgumentText.Integer(context.Arguments[2]));

    private static void Add(ref WriteContext context, long increment)
    {
        if (TryNumber(ref context, out long old) && TryAdd(ref context, old, increment))
            context.Reply.Integer(old + increment);
    }

    /// <summary>
    /// Reads the key's integer, which is 0 for a missing key. Writes an error and returns false for any other value.
    /// </summary>
    public static bool TryNumber(ref WriteContext context, out long number)
    {
        number = 0;
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> text))
            return false;
        if (!context.IsLive || ArgumentText.TryInteger(text, out number))
            return true;
        context.Reply.Error(CommandErrors.NotInteger);
        return false;
    }

    /// <summary>Stores the sum. Writes an error and returns false if it overflows.</summary>
    public static bool TryAdd(ref WriteContext context, long old, long increment)
    {
        if (!ArgumentText.TryAdd(old, increment, out long sum))
        {
            context.Reply.Error(OverflowError);
            return false;
        }
        Span<byte> value = stackalloc byte[IntegerBytesMax], added = stackalloc byte[IntegerBytesMax];
        bool fits = sum.TryFormat(value, out int length, default, CultureInfo.InvariantCulture)
            & increment.TryFormat(added, out int addedLength, default, CultureInfo.InvariantCulture);
        Check.That(fits);
        context.UpdateNumber(value[..length], added[..addedLength]);
        return true;
    }

    private static bool CheckFloat(Request request, ByteWriter reply)
    {
        bool valid = ExtendedFloat.TryParse(request.Arguments[2], out _);
        if (!valid)
            reply.Error(CommandErrors.NotFloat);
        return valid;
    }

    private static void OnIncrementByFloat(ref WriteContext context)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> text))
            return;
        ExtendedFloat old = default;
        if (context.IsLive && !ExtendedFloat.TryParse(text, out old))
        {
            context.Reply.Error(CommandErrors.NotFloat);
            return;
        }
        // The increment was validated, but perhaps by an older node, which accepts numbers that underflow.
        _ = ExtendedFloat.TryParse(context.Arguments[2], out ExtendedFloat increment);
        ExtendedFloat sum = old + increment;
        if (!sum.IsFinite)
        {
            context.Reply.Error("ERR increment would produce NaN or Infinity"u8);
            return;
        }
        using var value = new ByteWriter();
        sum.Format(value);
        context.UpdateNumber(value.Written, context.Arguments[2]);
        context.Reply.Bulk(value.Written);
    }

    /// <summary>The internal command that applies the coalesced increments of a hot key as one write.</summary>
    private static CommandSpec SumSpec => new()
    {
        Name = SumCommand.Name,
        Arity = 3,
        Kind = CommandKind.ReadModifyWrite,
        OnWrite = OnSum,
        Event = "incrby",
        Flags = CommandFlags.Internal | CommandFlags.Write | CommandFlags.DenyOutOfMemory,
        Keys = KeyPositions.One,
        Summary = "Adds several increments to a number.",
    };

    private static void OnSum(ref WriteContext context)
    {
        var sums = new ByteReader(context.Arguments[2]);
        // The total of the increments, and the lowest and highest running totals, which must not overflow either.
        (long sum, long lowest, long highest) = (sums.ReadInt64(), sums.ReadInt64(), sums.ReadInt64());
        if (!TryNumber(ref context, out long old))
            return;
        if (!ArgumentText.TryAdd(old, lowest, out _) || !ArgumentText.TryAdd(old, highest, out _))
            context.Reply.Error(OverflowError);
        else if (TryAdd(ref context, old, sum))
            context.Reply.Integer(old);
    }
}
