using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>The form of an expiry argument: its unit, and whether it is relative or a Unix time.</summary>
internal enum ExpiryUnit
{
    None,
    Seconds,
    Milliseconds,
    UnixSeconds,
    UnixMilliseconds,
}

/// <summary>Parses the EX, PX, EXAT and PXAT options, and converts them to expiry times.</summary>
internal static class ExpiryOption
{
    /// <summary>
    /// The highest wall-clock time. A TTL must leave this much headroom, so that adding the current time cannot
    /// overflow.
    /// </summary>
    private const long WallMsMax = 1L << 48;

    /// <summary>Returns the unit of an expiry option, or None for any other argument.</summary>
    public static ExpiryUnit UnitOf(ReadOnlySpan<byte> option)
    {
        if (option.Is("EX"u8))
            return ExpiryUnit.Seconds;
        if (option.Is("PX"u8))
            return ExpiryUnit.Milliseconds;
        if (option.Is("EXAT"u8))
            return ExpiryUnit.UnixSeconds;
        return option.Is("PXAT"u8) ? ExpiryUnit.UnixMilliseconds : ExpiryUnit.None;
    }

    public static bool IsRelative(ExpiryUnit unit) => unit is ExpiryUnit.Seconds or ExpiryUnit.Milliseconds;

    /// <summary>Converts an amount to milliseconds. Returns false if it is out of range.</summary>
    public static bool TryMilliseconds(long amount, ExpiryUnit unit, out long ms)
    {
        ms = amount;
        bool seconds = unit is ExpiryUnit.Seconds or ExpiryUnit.UnixSeconds;
        if (seconds && amount is > long.MaxValue / 1000 or < long.MinValue / 1000)
            return false;
        if (seconds)
            ms = amount * 1000;
        return !IsRelative(unit) || ms <= long.MaxValue - WallMsMax;
    }

    /// <summary>Returns the expiry time in Unix milliseconds. A positive amount always gives a positive time.</summary>
    public static long ToExpiry(long ms, ExpiryUnit unit, ref WriteContext context) =>
        IsRelative(unit) ? context.DeadlineAfter(ms) : ms;

    /// <summary>Checks that the expiry argument of SET, SETEX or GETEX is a positive integer within range.</summary>
    public static bool CheckPositive(Request request, int index, ExpiryUnit unit, ByteWriter reply)
    {
        if (!ArgumentText.TryInteger(request.Arguments[index], out long amount))
        {
            reply.Error(CommandErrors.NotInteger);
            return false;
        }
        if (amount > 0 && TryMilliseconds(amount, unit, out _))
            return true;
        reply.Error(CommandErrors.InvalidExpiry(request.Spec));
        return false;
    }

    /// <summary>Returns the expiry time for an argument that <see cref="CheckPositive"/> has accepted.</summary>
    public static long ExpiryOf(int index, ExpiryUnit unit, ref WriteContext context)
    {
        bool valid = TryMilliseconds(ArgumentText.Integer(context.Arguments[index]), unit, out long ms);
        Check.That(valid);
        return ToExpiry(ms, unit, ref context);
    }
}
