namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// The thresholds at which a key counts as hot and its requests are coalesced. The defaults need no tuning; benchmarks
/// and the simulator override them.
/// </summary>
public sealed record HotKeyOptions
{
    /// <summary>False: hot keys are found and told, and their requests run as any others.</summary>
    public bool Coalesces { get; init; } = true;

    /// <summary>
    /// Reads of a key, and changes that can be merged, from the clients of one node. Below it they seldom meet, so
    /// there is little to share.
    /// </summary>
    public int RequestsPerSecondMin { get; init; } = 500;

    /// <summary>A key is also hot if this many of its requests wait for their own pipelines in one window.</summary>
    public int DelayedRequestsMin { get; init; } = 8;

    /// <summary>The window over which both thresholds are measured.</summary>
    public int WindowMs { get; init; } = 200;

    /// <summary>A key stays tamed for so long after it was last found hot.</summary>
    public int CoolingMs { get; init; } = 1_000;

    /// <summary>Tamed keys in one shard.</summary>
    public int KeysMax { get; init; } = 64;
}
