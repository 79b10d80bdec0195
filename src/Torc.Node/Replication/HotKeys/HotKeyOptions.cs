namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// The thresholds at which a key counts as hot and its requests are coalesced. The defaults need no tuning; benchmarks
/// and the simulator override them.
/// </summary>
public sealed record HotKeyOptions
{
    /// <summary>If false, hot keys are still detected and reported, but their requests are not coalesced.</summary>
    public bool Coalesces { get; init; } = true;

    /// <summary>
    /// The rate of reads and coalescable writes, from one node's clients, that makes a key hot. Below this rate,
    /// requests rarely overlap, so coalescing gains little.
    /// </summary>
    public int RequestsPerSecondMin { get; init; } = 500;

    /// <summary>
    /// A key is also hot if, within one window, this many of its requests have to wait for earlier requests in their
    /// own pipelines.
    /// </summary>
    public int DelayedRequestsMin { get; init; } = 8;

    /// <summary>The window over which both thresholds are measured.</summary>
    public int WindowMs { get; init; } = 200;

    /// <summary>How long a key stays coalesced after it was last found to be hot.</summary>
    public int CoolingMs { get; init; } = 1_000;

    /// <summary>The maximum number of coalesced keys per shard.</summary>
    public int KeysMax { get; init; } = 64;
}
