namespace Torc.Core.Scaling;

/// <summary>Persisted and sent: the numbers are frozen.</summary>
public enum ScalingMode : byte
{
    Off = 0,

    /// <summary>The controller says what it would do.</summary>
    Suggest = 1,

    On = 2,
}

/// <summary>What the operator has told the controller.</summary>
public sealed record ScalingPolicy
{
    public const int P99GoalMsMax = 60_000;
    public const int CoolDownSecondsMax = 86_400;
    public const int ProcessorPercentMin = 10;
    public const int ProcessorPercentMax = 95;

    public ScalingMode Mode { get; init; }

    /// <summary>Nothing is begun until the operator resumes; the mode is kept for then.</summary>
    public bool IsPaused { get; init; }

    /// <summary>The controller keeps as many nodes as there are copies of a key, too.</summary>
    public int NodesMin { get; init; } = 1;

    public int NodesMax { get; init; } = 10;

    public int P99GoalMs { get; init; } = 50;

    /// <summary>How long the load has to be low before nodes go. A fifth of it is enough for nodes to come.</summary>
    public int CoolDownSeconds { get; init; } = 300;

    /// <summary>How busy the nodes may be on average. High, because a busy event loop takes more at once and needs less for each request.</summary>
    public int ProcessorPercent { get; init; } = 85;

    public string Word => Mode == ScalingMode.Off ? "off" : IsPaused ? "paused" : Mode == ScalingMode.On ? "on" : "suggest";

    internal bool IsSound => Enum.IsDefined(Mode) && NodesMin >= 1 && NodesMin <= NodesMax && NodesMax <= Maps.ClusterMap.NodesMax && P99GoalMs is >= 1 and <= P99GoalMsMax
        && CoolDownSeconds is >= 1 and <= CoolDownSecondsMax && ProcessorPercent is >= ProcessorPercentMin and <= ProcessorPercentMax;

    internal long CoolDownMicros => CoolDownSeconds * 1_000 * Instant.MicrosPerMs;
}
