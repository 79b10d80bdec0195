namespace Torc.Simulator.Absences;

/// <summary>
/// A key of <see cref="ChurnClients"/>, which is set once and then kept, deleted or expired, and what a quorum read of
/// it may return.
/// </summary>
internal sealed class ChurnKey(string name, string value)
{
    public const string Prefix = "churn:";

    public string Name => name;

    public string Value => value;

    /// <summary>Whether the SET was acknowledged, perhaps with hints. It must then be there after healing.</summary>
    public bool IsAcknowledged { get; set; }

    /// <summary>The time from which a quorum has the value.</summary>
    public long VisibleFromMicros { get; set; } = long.MaxValue;

    /// <summary>The earliest time at which the key may be gone.</summary>
    public long MayEndMicros { get; set; } = long.MaxValue;

    /// <summary>The time from which the key must be gone.</summary>
    public long EndedMicros { get; set; } = long.MaxValue;

    /// <summary>Describes what is wrong with the result of a read in this interval, or returns null.</summary>
    public string? Judge(bool isPresent, long fromMicros, long toMicros) => isPresent switch
    {
        true when fromMicros >= EndedMicros => $"{name} is back, although it ended by {EndedMicros} us",
        false when fromMicros >= VisibleFromMicros && toMicros < MayEndMicros => $"{name} is lost",
        _ => null,
    };
}
