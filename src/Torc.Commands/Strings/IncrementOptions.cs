using Torc.Core.Rows.Counters;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>The numbers of an INCREX call.</summary>
internal readonly record struct BoundedIncrement<T>(T Amount, T Lower, T Upper);

/// <summary>The options of INCREX. The methods that parse numbers return an error text, or null.</summary>
internal struct IncrementOptions
{
    private const string CrossedBounds = "ERR LBOUND can't be greater than UBOUND";

    private int _amountAt, _lowerAt, _upperAt;

    public bool IsFloat { readonly get; private set; }

    public bool Saturates { readonly get; private set; }

    public bool Persists { readonly get; private set; }

    /// <summary>ENX: the expiry applies only to a key that has no TTL.</summary>
    public bool KeepsExistingTtl { readonly get; private set; }

    public ExpiryUnit Unit { readonly get; private set; }

    /// <summary>The index of the expiry amount, or 0.</summary>
    public int ExpiryAt { readonly get; private set; }

    /// <summary>Returns false for an unknown, repeated or conflicting option.</summary>
    public static bool TryParse(CommandBuffer arguments, out IncrementOptions options)
    {
        options = default;
        for (int at = 2; at < arguments.Count; at++)
        {
            ReadOnlySpan<byte> word = arguments[at];
            if (word.Is("SATURATE"u8) && !options.Saturates)
                options.Saturates = true;
            else if (word.Is("ENX"u8) && !options.KeepsExistingTtl)
                options.KeepsExistingTtl = true;
            else if (word.Is("PERSIST"u8) && !options.Persists)
                options.Persists = true;
            else if (++at == arguments.Count || !options.TryTakeValue(word, at))
                return false;
        }
        return !options.Persists || options is { ExpiryAt: 0, KeepsExistingTtl: false };
    }

    public readonly string? ParseIntegers(CommandBuffer arguments, out BoundedIncrement<long> increment)
    {
        increment = default;
        long amount = 1, lower = long.MinValue, upper = long.MaxValue;
        if (_amountAt > 0 && !ArgumentText.TryInteger(arguments[_amountAt], out amount))
            return "ERR Increment is not an integer or out of range";
        if (_lowerAt > 0 && !ArgumentText.TryInteger(arguments[_lowerAt], out lower))
            return "ERR LBOUND is not an integer or out of range";
        if (_upperAt > 0 && !ArgumentText.TryInteger(arguments[_upperAt], out upper))
            return "ERR UBOUND is not an integer or out of range";
        increment = new(amount, lower, upper);
        return lower > upper ? CrossedBounds : null;
    }

    public readonly string? ParseFloats(CommandBuffer arguments, out BoundedIncrement<ExtendedFloat> increment)
    {
        increment = default;
        ExtendedFloat upper = ExtendedFloat.MaxValue, lower = upper.Negated;
        if (!ExtendedFloat.TryParse(arguments[_amountAt], out ExtendedFloat amount))
            return "ERR Increment is not a valid float";
        if (!amount.IsFinite)
            return "ERR BYFLOAT increment cannot be Infinity";
        if (_lowerAt > 0 && !ExtendedFloat.TryParse(arguments[_lowerAt], out lower))
            return "ERR LBOUND is not a valid float";
        if (_upperAt > 0 && !ExtendedFloat.TryParse(arguments[_upperAt], out upper))
            return "ERR UBOUND is not a valid float";
        increment = new(amount, lower, upper);
        return lower.IsAbove(upper) ? CrossedBounds : null;
    }

    private bool TryTakeValue(ReadOnlySpan<byte> option, int valueAt)
    {
        IsFloat |= option.Is("BYFLOAT"u8);
        if (_amountAt == 0 && (IsFloat || option.Is("BYINT"u8)))
            _amountAt = valueAt;
        else if (_lowerAt == 0 && option.Is("LBOUND"u8))
            _lowerAt = valueAt;
        else if (_upperAt == 0 && option.Is("UBOUND"u8))
            _upperAt = valueAt;
        else
            return ExpiryAt == 0 && TryTakeExpiry(option, valueAt);
        return true;
    }

    private bool TryTakeExpiry(ReadOnlySpan<byte> option, int valueAt)
    {
        Unit = ExpiryOption.UnitOf(option);
        ExpiryAt = valueAt;
        return Unit != ExpiryUnit.None;
    }
}
