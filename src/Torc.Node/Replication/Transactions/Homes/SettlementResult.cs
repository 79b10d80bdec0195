namespace Torc.Node.Replication.Transactions.Homes;

/// <summary>
/// The outcome that a <see cref="Settlement"/> has found for transactions that were sent to a node that did not answer.
/// The names are labels of a metric.
/// </summary>
internal enum SettlementResult
{
    /// <summary>The transactions committed, and their replicated request record has the results.</summary>
    Committed,

    /// <summary>None of the transactions has taken effect or will, so they can run again.</summary>
    Cancelled,

    /// <summary>The record could not be reached in time, so the clients get TIMEOUT.</summary>
    Unknown,
}
