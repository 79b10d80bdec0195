using Torc.Core.Scaling;
using Torc.Node;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Autoscaling;

/// <summary>
/// The settings of a simulated day for the autoscaler, in which the load rises tenfold from midnight to noon and then
/// falls again. CPUs are far slower than real ones, so that a few requests saturate them, and timeouts are lengthened
/// to match. Clients send each request to the key's first replica.
/// </summary>
public sealed record DayPlan
{
    public const int PeakToTroughRatio = 10;

    /// <summary>
    /// A day of 24 hours. The autoscaler gets the latency goal and a maximum size, and otherwise uses its defaults.
    /// </summary>
    public static DayPlan FullDay { get; } = new();

    /// <summary>
    /// A compressed day that needs few requests. Its load changes about as fast as a node can join, so relative to its
    /// CPU speed, it has a lower peak and a looser latency goal.
    /// </summary>
    public static DayPlan Short { get; } = new()
    {
        Seconds = 120,
        Periods = 4,
        CpuSlowdown = 400,
        TimerScale = 1,
        PeakPerSecond = 220,
        GoalMs = 240,
        CoolDownSeconds = 5,
        ProvisioningSeconds = 1,
        Kills = 2,
        DownSeconds = 1,
        TrialRequests = 400,
    };

    public ulong Seed { get; init; } = 1;

    public int Seconds { get; init; } = 86_400;

    /// <summary>The number of equal periods in the day. The latency goal must be met in each.</summary>
    public int Periods { get; init; } = 24;

    /// <summary>The factor by which CPUs are slower than the measured <see cref="ProcessorCosts"/>.</summary>
    public int CpuSlowdown { get; init; } = 1_000;

    /// <summary>The factor by which heartbeat intervals, tick intervals and timeouts are lengthened.</summary>
    public int TimerScale { get; init; } = 10;

    public double PeakPerSecond { get; init; } = 190;

    /// <summary>
    /// The goal for the p99 latency that clients see. The default is four times the latency of three idle nodes.
    /// </summary>
    public int GoalMs { get; init; } = 300;

    public int CoolDownSeconds { get; init; } = new ScalingPolicy().CoolDownSeconds;

    /// <summary>The delay between the autoscaler's request for machines and their start.</summary>
    public int ProvisioningSeconds { get; init; } = 60;

    /// <summary>
    /// The number of node kills. The day is divided evenly, with one kill at a random time in each interval. Every
    /// second kill hits the node that runs the autoscaler.
    /// </summary>
    public int Kills { get; init; } = 12;

    /// <summary>How long a killed node stays down.</summary>
    public int DownSeconds { get; init; } = 30;

    /// <summary>The number of requests in each latency measurement of the <see cref="PerfectForecast"/>.</summary>
    public int TrialRequests { get; init; } = 5_000;

    internal ProcessorCosts Costs => new ProcessorCosts().Times(CpuSlowdown);

    internal static LoadShape Shape { get; } = new() { Keys = 1_000, WriteShare = 0.08, IncrementShare = 0.02, GoesToOwner = true };

    /// <summary>Returns the requests per second at a time of the day.</summary>
    public double RateAt(double second) => PeakPerSecond / PeakToTroughRatio * (1 + (PeakToTroughRatio - 1) * (1 - Math.Cos(2 * Math.PI * second / Seconds)) / 2);

    internal RunSettings SettingsOf(int nodes)
    {
        var usual = new NodeOptions();
        return LoadedCluster.Calm with
        {
            Nodes = nodes,
            Weight = 100,
            Node = usual with
            {
                TickIntervalMs = 2 * usual.TickIntervalMs * TimerScale,
                HeartbeatIntervalMs = usual.HeartbeatIntervalMs * TimerScale,
                PeerSilenceMs = usual.PeerSilenceMs * TimerScale,
                GossipIntervalMs = usual.GossipIntervalMs * TimerScale,
                ProbeTimeoutMs = usual.ProbeTimeoutMs * TimerScale,
                OperationTimeoutMs = usual.OperationTimeoutMs * TimerScale,
                ForwardTimeoutMs = usual.ForwardTimeoutMs * TimerScale,
                ExchangeTimeoutMs = usual.ExchangeTimeoutMs * TimerScale,
                RepairIntervalMs = usual.RepairIntervalMs * CpuSlowdown,
                SpeculativeReadMs = 2 * GoalMs,
            },
        };
    }
}
