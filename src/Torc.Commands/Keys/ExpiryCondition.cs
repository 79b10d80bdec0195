using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Keys;

/// <summary>The conditions under which a new expiry time replaces the old one.</summary>
[Flags]
internal enum ExpiryConditions
{
    None = 0,
    IfNoExpiry = 1,
    IfExpiry = 2,
    IfLater = 4,
    IfEarlier = 8,
}

/// <summary>The options of EXPIRE and HEXPIRE.</summary>
internal static class ExpiryCondition
{
    public static ExpiryConditions Of(ReadOnlySpan<byte> option)
    {
        if (option.Is("NX"u8))
            return ExpiryConditions.IfNoExpiry;
        if (option.Is("XX"u8))
            return ExpiryConditions.IfExpiry;
        if (option.Is("GT"u8))
            return ExpiryConditions.IfLater;
        return option.Is("LT"u8) ? ExpiryConditions.IfEarlier : ExpiryConditions.None;
    }

    /// <param name="conditions">The conditions, all of which must hold.</param>
    /// <param name="current">The current expiry time, or 0 for none, which compares as later than any time.</param>
    /// <param name="expiry">The new expiry time.</param>
    public static bool Applies(ExpiryConditions conditions, long current, long expiry)
    {
        if ((conditions & ExpiryConditions.IfNoExpiry) != 0 && current != 0)
            return false;
        if ((conditions & ExpiryConditions.IfExpiry) != 0 && current == 0)
            return false;
        if ((conditions & ExpiryConditions.IfLater) != 0 && (current == 0 || expiry <= current))
            return false;
        return (conditions & ExpiryConditions.IfEarlier) == 0 || current == 0 || expiry < current;
    }

    /// <summary>Returns the error for conditions that exclude each other, or null.</summary>
    public static string? FindConflict(ExpiryConditions conditions)
    {
        const ExpiryConditions bothOrders = ExpiryConditions.IfLater | ExpiryConditions.IfEarlier;
        if ((conditions & ExpiryConditions.IfNoExpiry) != 0 && conditions != ExpiryConditions.IfNoExpiry)
            return "ERR NX and XX, GT or LT options at the same time are not compatible";
        return (conditions & bothOrders) == bothOrders
            ? "ERR GT and LT options at the same time are not compatible"
            : null;
    }
}
