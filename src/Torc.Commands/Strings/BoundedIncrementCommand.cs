using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Rows.Counters;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>
/// INCREX: increments a counter within bounds and sets its TTL. A bound needs one order of all increments, so unlike
/// INCR, this command always uses a majority of the replicas in all data centers.
/// </summary>
internal static class BoundedIncrementCommand
{
    private const int IntegerBytesMax = 20;

    private static readonly byte FloatIncrementEvent = KeyEvents.Find("incrbyfloat"), DeleteEvent = KeyEvents.Find("del");
    private static readonly byte PersistEvent = KeyEvents.Find("persist");

    public static CommandSpec Spec => new()
    {
        Name = "increx",
        TtlArgumentsMin = 4,
        Arity = -2,
        Kind = CommandKind.ReadModifyWrite,
        OnWrite = OnIncrement,
        Check = Check,
        Event = "incrby",
        MinClusterLevel = ClusterLevel.Redis8,
        Flags = CommandFlags.Write | CommandFlags.DenyOutOfMemory | CommandFlags.Fast,
        Keys = KeyPositions.One,
        Categories = CategoryNames.StringWrite,
        Group = "string",
        Since = "8.8.0",
        Syntax = "key [BYINT increment | BYFLOAT increment] [LBOUND lower] [UBOUND upper] [SATURATE] "
            + "[EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST] [ENX]",
        Summary = "Adds to a counter, optionally sets its TTL, and returns the result and the amount added. A result "
            + "outside the bounds changes nothing, unless SATURATE clamps it. ENX keeps an existing TTL.",
    };

    private static bool Check(Request request, ByteWriter reply)
    {
        CommandBuffer arguments = request.Arguments;
        string? error = !IncrementOptions.TryParse(arguments, out IncrementOptions options)
            ? CommandErrors.Syntax.Text()
            : options.IsFloat ? options.ParseFloats(arguments, out _) : options.ParseIntegers(arguments, out _);
        if (options is { KeepsExistingTtl: true, ExpiryAt: 0 })
            error ??= "ERR ENX flag requires an expiration";
        if (error is null)
            return options.ExpiryAt == 0 || ExpiryOption.CheckPositive(request, options.ExpiryAt, options.Unit, reply);
        reply.Error(error);
        return false;
    }

    private static void OnIncrement(ref WriteContext context)
    {
        _ = IncrementOptions.TryParse(context.Arguments, out IncrementOptions options);
        if (options.IsFloat)
            AddFloat(ref context, options);
        else
            AddInteger(ref context, options);
    }

    private static void AddInteger(ref WriteContext context, in IncrementOptions options)
    {
        if (!CounterCommands.TryNumber(ref context, out long old))
            return;
        options.ParseIntegers(context.Arguments, out BoundedIncrement<long> increment);
        bool fits = ArgumentText.TryAdd(old, increment.Amount, out long sum);
        long result = fits ? Math.Clamp(sum, increment.Lower, increment.Upper)
            : increment.Amount > 0 ? increment.Upper : increment.Lower;
        bool applies = options.Saturates || (fits && result == sum);
        if (!applies)
            result = old;
        long added = unchecked(result - old);
        if (Math.Sign(added) != result.CompareTo(old))
        {
            context.Reply.Error("ERR applied increment would overflow"u8);
            return;
        }
        Span<byte> text = stackalloc byte[IntegerBytesMax];
        result.TryFormat(text, out int length, default, CultureInfo.InvariantCulture);
        if (applies)
            Store(ref context, text[..length], options);
        context.Reply.ArrayHeader(2);
        context.Reply.Integer(result);
        context.Reply.Integer(added);
    }

    private static void AddFloat(ref WriteContext context, in IncrementOptions options)
    {
        if (!StringRow.TryGetValue(context.Row, context.IsLive, context.Reply, out ReadOnlySpan<byte> stored))
            return;
        ExtendedFloat old = default;
        bool isNumber = !context.IsLive || ExtendedFloat.TryParse(stored, out old);
        if (!isNumber || !old.IsFinite)
        {
            context.Reply.Error(isNumber ? "ERR value cannot be Infinity"u8 : CommandErrors.NotFloat);
            return;
        }
        // The increment was validated, but perhaps by an older node, which accepts numbers that underflow.
        if (options.ParseFloats(context.Arguments, out BoundedIncrement<ExtendedFloat> increment) is { } error)
        {
            context.Reply.Error(error);
            return;
        }
        ExtendedFloat sum = old + increment.Amount;
        bool isHigh = sum.IsAbove(increment.Upper), isLow = increment.Lower.IsAbove(sum);
        bool applies = options.Saturates || (sum.IsFinite && !isHigh && !isLow);
        ExtendedFloat result = !applies ? old : isHigh ? increment.Upper : isLow ? increment.Lower : sum;
        ExtendedFloat added = result + old.Negated;
        if (!added.IsFinite)
        {
            context.Reply.Error("ERR applied increment would be Infinity"u8);
            return;
        }
        using ByteWriter resultText = new(), addedText = new();
        result.Format(resultText);
        added.Format(addedText);
        context.Event = FloatIncrementEvent;
        if (applies)
            Store(ref context, resultText.Written, options);
        context.Reply.ArrayHeader(2);
        context.Reply.FormattedDouble(resultText.Written, context.Request.Protocol);
        context.Reply.FormattedDouble(addedText.Written, context.Request.Protocol);
    }

    private static void Store(ref WriteContext context, scoped ReadOnlySpan<byte> value, in IncrementOptions options)
    {
        long expiryMs = context.IsLive ? context.Row.ExpiryMs : 0;
        context.SetsExpiry = options.ExpiryAt > 0 && !(options.KeepsExistingTtl && expiryMs != 0);
        if (context.SetsExpiry)
        {
            expiryMs = ExpiryOption.ExpiryOf(options.ExpiryAt, options.Unit, ref context);
        }
        else if (options.Persists && expiryMs != 0)
        {
            expiryMs = 0;
            context.NextEvent = PersistEvent;
        }

        if (expiryMs == 0 || expiryMs > context.Now.EarliestMs)
        {
            context.UpdateString(value, expiryMs);
        }
        else if (context.IsLive)
        {
            context.Event = DeleteEvent;
            context.Delete();
        }
    }
}
