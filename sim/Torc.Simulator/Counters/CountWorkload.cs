using Torc.Base;

namespace Torc.Simulator.Counters;

/// <summary>The settings of the clients that increment the same counters in several data centers.</summary>
public sealed record CountWorkload
{
    public static CountWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 4;

    /// <summary>The number of counters that the clients share.</summary>
    public int Counters { get; init; } = 2;

    /// <summary>Mean pause of a client between two commands, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 30_000;

    public static CountWorkload Draw(SeededRandom random) => new()
    {
        Clients = (int)random.Between(3, 7),
        Counters = (int)random.Between(1, 4),
        PauseMeanMicros = random.Between(10_000, 200_000),
    };
}
