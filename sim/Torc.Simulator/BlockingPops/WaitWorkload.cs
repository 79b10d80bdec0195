using Torc.Base;

namespace Torc.Simulator.BlockingPops;

/// <summary>
/// The parameters of the simulated clients that push to lists and pop from them with blocking commands.
/// </summary>
public sealed record WaitWorkload
{
    public static WaitWorkload None { get; } = new() { Clients = 0 };

    /// <summary>The number of clients. Even-numbered clients pop, and odd-numbered clients push.</summary>
    public int Clients { get; init; } = 5;

    /// <summary>The number of lists that the clients share.</summary>
    public int Lists { get; init; } = 2;

    /// <summary>Mean pause of a client between two commands, in microseconds.</summary>
    public long PauseMeanMicros { get; init; } = 50_000;

    public static WaitWorkload Draw(SeededRandom random) => new()
    {
        Clients = (int)random.Between(3, 8),
        Lists = (int)random.Between(1, 4),
        PauseMeanMicros = random.Between(20_000, 300_000),
    };
}
