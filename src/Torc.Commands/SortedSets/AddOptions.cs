using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>The options of ZADD.</summary>
internal struct AddOptions
{
    private bool _ifNew, _ifExists, _ifGreater, _ifLess;

    /// <summary>CH: the reply also counts members whose score changed.</summary>
    public bool CountsChanged { readonly get; private set; }

    /// <summary>INCR: the score is added to the member's current score.</summary>
    public bool Increments { readonly get; private set; }

    /// <summary>The argument position of the first score.</summary>
    public int ScoresAt { readonly get; private set; }

    public static AddOptions Parse(CommandBuffer arguments)
    {
        AddOptions options = default;
        int at = 2;
        while (at < arguments.Count && options.TryParseOption(arguments[at]))
            at++;
        options.ScoresAt = at;
        return options;
    }

    /// <summary>
    /// Validates the options and the number of score-member pairs. Returns the error, or an empty span.
    /// </summary>
    public readonly ReadOnlySpan<byte> ErrorIn(CommandBuffer arguments)
    {
        int rest = arguments.Count - ScoresAt;
        if (rest == 0 || rest % 2 != 0)
            return CommandErrors.Syntax;
        if (_ifNew && _ifExists)
            return "ERR XX and NX options at the same time are not compatible"u8;
        if ((_ifGreater && _ifNew) || (_ifLess && _ifNew) || (_ifGreater && _ifLess))
            return "ERR GT, LT, and/or NX options at the same time are not compatible"u8;
        if (Increments && rest > 2)
            return "ERR INCR option supports a single increment-element pair"u8;
        return default;
    }

    /// <summary>
    /// Returns whether NX and XX allow writing a member. Check this before INCR computes the sum, so that a skipped
    /// member cannot cause a NaN error.
    /// </summary>
    public readonly bool AllowsWrite(bool exists) => exists ? !_ifNew : !_ifExists;

    public readonly bool Replaces(double old, double score) => (!_ifGreater || score > old) && (!_ifLess || score < old);

    private bool TryParseOption(ReadOnlySpan<byte> word)
    {
        if (word.Is("NX"u8))
            return _ifNew = true;
        if (word.Is("XX"u8))
            return _ifExists = true;
        if (word.Is("GT"u8))
            return _ifGreater = true;
        if (word.Is("LT"u8))
            return _ifLess = true;
        if (word.Is("CH"u8))
            return CountsChanged = true;
        return word.Is("INCR"u8) && (Increments = true);
    }
}
