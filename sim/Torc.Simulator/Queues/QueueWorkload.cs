namespace Torc.Simulator.Queues;

/// <summary>The <see cref="QueueClients"/> of a run.</summary>
public sealed record QueueWorkload
{
    public static QueueWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 4;

    public int Lists { get; init; } = 2;

    public int JobsPerList { get; init; } = 5;

    public int JobBytes { get; init; } = 8;

    public bool IsTagged { get; init; }

    /// <summary>Whether each move also appends to a log. Otherwise it is a lone LMOVE or BLMOVE.</summary>
    public bool HasLog { get; init; } = true;

    /// <summary>All clients send at multiples of this time, so that even a few of them compete.</summary>
    public long PeriodMicros { get; init; } = 250_000;

    /// <summary>
    /// The time at which the clients start. With the default, some nodes of a new cluster may still refuse commands.
    /// </summary>
    public long StartMicros { get; init; } = 1_000_000;

    /// <summary>If set, an error or a slower reply is a violation.</summary>
    public long? ReplyMicrosMax { get; init; }
}
