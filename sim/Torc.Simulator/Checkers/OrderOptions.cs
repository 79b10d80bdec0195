namespace Torc.Simulator.Checkers;

/// <summary>The options of <see cref="OrderChecker"/>, the linearizability checker.</summary>
public sealed record OrderOptions
{
    /// <summary>
    /// The maximum number of search steps per key. A key that needs more is reported as too hard to check.
    /// </summary>
    public int StepsMax { get; init; } = 5_000_000;

    /// <summary>
    /// Whether SET and DEL must be linearizable too. If false, keys that received either command are skipped.
    /// </summary>
    public bool WithPlainWrites { get; init; }

    /// <summary>
    /// Whether a SET may take effect twice before its reply, as it may below cluster level 10.
    /// </summary>
    public bool MayRepeatWrites { get; init; }

    /// <summary>
    /// Given a key's operations, returns the time up to which its replies are checked. After that time, an injected
    /// fault may have destroyed acknowledged writes.
    /// </summary>
    public Func<IReadOnlyList<Operation>, long> CheckUntilMicros { get; init; } = static _ => long.MaxValue;
}
