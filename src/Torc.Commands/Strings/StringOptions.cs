using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Strings;

/// <summary>The options of SET and GETEX, in any order and letter case.</summary>
internal struct StringOptions
{
    public bool IfMissing;
    public bool IfPresent;
    public bool Get;
    public bool KeepExpiry;
    public bool Persist;
    public ExpiryUnit Unit;

    /// <summary>The condition on the old value, such as IFEQ.</summary>
    public ValueCondition Condition;

    /// <summary>The argument position of the condition's value or digest.</summary>
    public int ConditionIndex;

    /// <summary>The argument position of the TTL or the expiry time.</summary>
    public int ExpiryIndex;

    public readonly bool NeedsOldValue => IfMissing || IfPresent || Get || KeepExpiry || Condition != ValueCondition.None;

    public readonly bool HasExpiry => Unit != ExpiryUnit.None;

    private readonly bool HasCondition => IfMissing || IfPresent || Condition != ValueCondition.None;

    /// <summary>Returns the requested expiry time in Unix milliseconds, or 0 for none.</summary>
    public readonly long ExpiryMs(ref WriteContext context) =>
        HasExpiry ? ExpiryOption.ExpiryOf(ExpiryIndex, Unit, ref context) : 0;

    /// <summary>Returns false for an unknown option, or for options that conflict.</summary>
    public static bool TryParse(CommandBuffer arguments, int from, bool forGetEx, out StringOptions options)
    {
        options = default;
        for (int i = from; i < arguments.Count; i++)
        {
            ReadOnlySpan<byte> option = arguments[i];
            ExpiryUnit unit = ExpiryOption.UnitOf(option);
            if (unit != ExpiryUnit.None)
            {
                if (options.HasExpiry || options.KeepExpiry || options.Persist || i + 1 == arguments.Count)
                    return false;
                options.Unit = unit;
                options.ExpiryIndex = ++i;
            }
            else if (!forGetEx && ValueConditions.Of(option) is var condition and not ValueCondition.None)
            {
                if (options.HasCondition || i + 1 == arguments.Count)
                    return false;
                options.Condition = condition;
                options.ConditionIndex = ++i;
            }
            else if (forGetEx ? !options.TryParseGetExFlag(option) : !options.TryParseSetFlag(option))
            {
                return false;
            }
        }
        return true;
    }

    /// <summary>Parses arguments that <see cref="TryParse"/> has already accepted.</summary>
    public static StringOptions Of(CommandBuffer arguments, int from, bool forGetEx)
    {
        bool valid = TryParse(arguments, from, forGetEx, out StringOptions options);
        Check.That(valid);
        return options;
    }

    private bool TryParseGetExFlag(ReadOnlySpan<byte> option)
    {
        Persist = option.Is("PERSIST"u8);
        return Persist && !HasExpiry;
    }

    private bool TryParseSetFlag(ReadOnlySpan<byte> option)
    {
        if (option.Is("NX"u8) && !IfPresent && Condition == ValueCondition.None)
            IfMissing = true;
        else if (option.Is("XX"u8) && !IfMissing && Condition == ValueCondition.None)
            IfPresent = true;
        else if (option.Is("GET"u8))
            Get = true;
        else if (option.Is("KEEPTTL"u8) && !HasExpiry)
            KeepExpiry = true;
        else
            return false;
        return true;
    }
}
