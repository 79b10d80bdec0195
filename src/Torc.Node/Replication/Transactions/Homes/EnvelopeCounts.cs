namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// Counts the envelopes (messages that send transactions to another node) that this node has sent, and the outcomes of
/// their settlements (the recovery when that node does not answer).
/// </summary>
/// <param name="Sent">The envelopes that were sent.</param>
/// <param name="Recovered">The settlements that found the committed results.</param>
/// <param name="Cancelled">The settlements that canceled the envelope before any transaction had committed.</param>
/// <param name="Unknown">The settlements that failed, so that the clients got TIMEOUT.</param>
public readonly record struct EnvelopeCounts(long Sent, long Recovered, long Cancelled, long Unknown)
{
    public EnvelopeCounts Plus(EnvelopeCounts other) =>
        new(Sent + other.Sent, Recovered + other.Recovered, Cancelled + other.Cancelled, Unknown + other.Unknown);

    /// <summary>
    /// Counts a settlement. Its results are null if it failed, and empty if it canceled the envelope.
    /// </summary>
    internal EnvelopeCounts WithSettlement(byte[]? results) => results switch
    {
        null => this with { Unknown = Unknown + 1 },
        [] => this with { Cancelled = Cancelled + 1 },
        _ => this with { Recovered = Recovered + 1 },
    };
}
