using Torc.Base;

namespace Torc.Simulator.Network;

/// <summary>The latency and failure behavior of the simulated network.</summary>
public sealed record NetworkOptions
{
    /// <summary>The minimum one-way delay between two hosts.</summary>
    public long DelayMinMicros { get; init; } = 50;

    /// <summary>The mean of an exponentially distributed delay that is added to the minimum.</summary>
    public long DelayMeanMicros { get; init; } = 200;

    /// <summary>Share of deliveries that take up to <see cref="SpikeMicrosMax"/> longer (a retransmission, a busy switch).</summary>
    public double SpikeChance { get; init; } = 0.001;

    public long SpikeMicrosMax { get; init; } = 200_000;

    /// <summary>Share of byte chunks that arrive in two pieces.</summary>
    public double SplitChance { get; init; } = 0.05;

    /// <summary>The lower bound of the random timeout after which a connection over a cut link fails.</summary>
    public long GiveUpMinMs { get; init; } = 500;

    public long GiveUpMaxMs { get; init; } = 20_000;

    public long ConnectTimeoutMs { get; init; } = 1_000;

    /// <summary>If set, messages between sites take this much longer, also after faults are healed.</summary>
    public SiteDistances? Sites { get; init; }

    public static NetworkOptions Draw(SeededRandom random) => new()
    {
        DelayMinMicros = random.Between(10, 500),
        DelayMeanMicros = random.Chance(0.3) ? random.Between(1_000, 20_000) : random.Between(20, 500),
        SpikeChance = random.Chance(0.5) ? 0 : random.NextDouble() * 0.01,
        SpikeMicrosMax = random.Between(1_000, 2_000_000),
        SplitChance = random.Chance(0.3) ? 0 : random.NextDouble() * 0.2,
        GiveUpMinMs = random.Between(100, 2_000),
        GiveUpMaxMs = random.Between(2_000, 30_000),
    };
}
