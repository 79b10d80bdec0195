namespace Torc.Simulator.Loads;

/// <summary>What the clients of a load ask for.</summary>
public sealed record LoadShape
{
    public int Keys { get; init; } = 10_000;

    /// <summary>Of Zipf's law, below 1; 0 makes all keys equally likely.</summary>
    public double Exponent { get; init; }

    /// <summary>Of all requests, those that go to the first key whatever <see cref="Exponent"/> says.</summary>
    public double HotShare { get; init; }

    /// <summary>Of all requests, those that are SET.</summary>
    public double WriteShare { get; init; } = 0.05;

    /// <summary>Of all requests, those that are INCR. They have keys of their own. The rest is GET.</summary>
    public double IncrementShare { get; init; }

    /// <summary>A request goes to its key's first replica, as that of a cluster client does; otherwise to any member.</summary>
    public bool GoesToOwner { get; init; }

    /// <summary>The commands that each connection sends first, such as AUTH.</summary>
    public IReadOnlyList<string[]> Setup { get; init; } = [];

    /// <summary>Requests on a connection are pipelined.</summary>
    public int ConnectionsPerNode { get; init; } = 4;
}
