namespace Torc.Simulator.Loads;

/// <summary>The key distribution and command mix of a generated load.</summary>
public sealed record LoadShape
{
    public int Keys { get; init; } = 10_000;

    /// <summary>
    /// The exponent of the Zipfian key distribution. It must be below 1, and 0 makes the distribution uniform.
    /// </summary>
    public double Exponent { get; init; }

    /// <summary>The fraction of requests that go to a single hot key, regardless of <see cref="Exponent"/>.</summary>
    public double HotShare { get; init; }

    /// <summary>The fraction of requests that are SET.</summary>
    public double WriteShare { get; init; } = 0.05;

    /// <summary>The fraction of requests that are INCR, on separate keys. All remaining requests are GET.</summary>
    public double IncrementShare { get; init; }

    /// <summary>
    /// Whether each request goes to its key's first replica, as with a cluster client, instead of to a random member.
    /// </summary>
    public bool GoesToOwner { get; init; }

    /// <summary>The commands that each connection sends first, such as AUTH.</summary>
    public IReadOnlyList<string[]> Setup { get; init; } = [];

    /// <summary>The number of pipelined connections to each node.</summary>
    public int ConnectionsPerNode { get; init; } = 4;
}
