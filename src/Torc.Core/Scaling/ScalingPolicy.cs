namespace Torc.Core.Scaling;

/// <summary>The autoscaling mode. The values are persisted and sent to peers, so they must not change.</summary>
public enum ScalingMode : byte
{
    Off = 0,

    /// <summary>The autoscaler only reports what it would do.</summary>
    Suggest = 1,

    On = 2,
}

/// <summary>The autoscaling settings that the operator has chosen.</summary>
public sealed record ScalingPolicy
{
    public const int P99GoalMsMax = 60_000;
    public const int CoolDownSecondsMax = 86_400;
    public const int ProcessorPercentMin = 10;
    public const int ProcessorPercentMax = 95;

    public ScalingMode Mode { get; init; }

    /// <summary>
    /// Whether new actions are suspended until the operator resumes. Pausing does not change the mode.
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>
    /// The minimum cluster size. The autoscaler also never shrinks the cluster below the replication factor.
    /// </summary>
    public int NodesMin { get; init; } = 1;

    public int NodesMax { get; init; } = 10;

    public int P99GoalMs { get; init; } = 50;

    /// <summary>
    /// How long the load must stay low before nodes are removed. Nodes are added after a fifth of this time under high
    /// load.
    /// </summary>
    public int CoolDownSeconds { get; init; } = 300;

    /// <summary>
    /// The limit for the nodes' mean CPU usage. The default is high because a busy event loop handles larger batches,
    /// and so needs less CPU time per request.
    /// </summary>
    public int ProcessorPercent { get; init; } = 85;

    public string StatusText => Mode == ScalingMode.Off ? "off" : IsPaused ? "paused" : Mode == ScalingMode.On ? "on" : "suggest";

    internal bool IsValid => Enum.IsDefined(Mode) && NodesMin >= 1 && NodesMin <= NodesMax
        && NodesMax <= Maps.ClusterMap.NodesMax && P99GoalMs is >= 1 and <= P99GoalMsMax
        && CoolDownSeconds is >= 1 and <= CoolDownSecondsMax && ProcessorPercent is >= ProcessorPercentMin and <= ProcessorPercentMax;

    internal long CoolDownMicros => CoolDownSeconds * 1_000 * Instant.MicrosPerMs;
}
