using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// A transaction does not fetch a very large ("remote") row, but sends its commands to the node that has the row, to be
/// evaluated there. This class chooses which rows to evaluate next. Reply sizes are unknown in advance, so rows that
/// together exceed the memory limit are evaluated in rounds, which grow while the replies are small.
/// </summary>
internal static class EvaluationOrder
{
    /// <summary>
    /// A round that relies on estimated reply sizes has at most this many rows for each row that was already evaluated.
    /// </summary>
    private const int GrowthFactor = 16;

    /// <summary>
    /// Adds the rows of the next round to the list. Returns false if rows remain but the replies so far already exceed
    /// the limit.
    /// </summary>
    public static bool TryTakeNext(TransactionRow[] remote, long bytesMax, List<TransactionRow> next)
    {
        int answered = remote.Count(static row => row.Remote is { AreResultsKnown: true, WereEvaluated: true });
        long replyBytes = remote.Sum(static row => row.Remote!.ReplyBytes);
        long leftBytes = bytesMax - replyBytes;
        long expectedToFit = answered == 0 ? 1
            : Math.Clamp(leftBytes / (1 + (replyBytes / answered)), 1, (long)answered * GrowthFactor);
        foreach (TransactionRow row in remote.Where(static row => !row.Remote!.AreResultsKnown))
        {
            if (replyBytes > bytesMax)
                return false;
            leftBytes -= row.Remote!.RowBytes;
            if (leftBytes < 0 && next.Count >= expectedToFit)
                break;
            next.Add(row);
        }
        return true;
    }
}
