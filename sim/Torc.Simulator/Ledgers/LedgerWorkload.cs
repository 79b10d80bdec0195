namespace Torc.Simulator.Ledgers;

/// <summary>The <see cref="LedgerClients"/> of a run.</summary>
public sealed record LedgerWorkload
{
    public static LedgerWorkload None { get; } = new() { Clients = 0 };

    public int Clients { get; init; } = 4;

    public long PauseMeanMicros { get; init; } = 100_000;

    /// <summary>
    /// Set only in a run without faults. Clients then also use lists, blocking commands and WATCH, and every command
    /// has to succeed within this time.
    /// </summary>
    public long? ReplyMicrosMax { get; init; }
}
