using System.Globalization;

namespace Torc.SystemTests.Kills;

/// <summary>The outcome of a write, as its client saw it.</summary>
internal enum LoadWriteOutcome
{
    Acknowledged,

    /// <summary>An error that guarantees that nothing was written.</summary>
    Refused,

    /// <summary>TIMEOUT or a lost connection. The write may have been applied, or may be applied later.</summary>
    Unknown,
}

/// <summary>
/// Tracks a client's writes to one key, which are sequential and numbered from 1. After a write with an unknown
/// outcome, the key is not written again, because that write may still be applied.
/// </summary>
internal struct KeyRecord
{
    private const int WritesMax = 3;
    private byte _sent;
    private byte _acknowledged;
    private byte _pending;

    internal readonly bool IsAcknowledged => _acknowledged > 0;

    /// <summary>Whether a write is in flight or had an unknown outcome.</summary>
    internal readonly bool IsPending => _pending > 0;

    internal readonly bool MayBeWritten => _sent < WritesMax && !IsPending;

    /// <summary>Records the start of a write, and returns its number.</summary>
    internal int Begin()
    {
        _sent++;
        _pending = _sent;
        return _sent;
    }

    internal void Finish(LoadWriteOutcome outcome)
    {
        if (outcome == LoadWriteOutcome.Acknowledged)
            _acknowledged = _pending;
        if (outcome != LoadWriteOutcome.Unknown)
            _pending = 0;
    }

    /// <summary>
    /// Returns null if <paramref name="value"/> (null for nil) is a valid result of a read, and otherwise describes the
    /// violation.
    /// </summary>
    internal readonly string? Validate(string key, string? value)
    {
        bool isAcknowledged = _acknowledged > 0 ? value == Value(key, _acknowledged) : value is null;
        if (isAcknowledged || (IsPending && value == Value(key, _pending)))
            return null;
        return string.Create(CultureInfo.InvariantCulture,
            $"{key} is {value ?? "nil"}; acknowledged write {_acknowledged}, open write {_pending}, sent {_sent}");
    }

    /// <summary>A value that no other write has.</summary>
    internal static string Value(string key, int write) =>
        string.Create(CultureInfo.InvariantCulture, $"{key}/{write}/of-this-key-and-write-only");
}
