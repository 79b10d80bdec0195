using Torc.Node.Replication.Transactions;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Chooses the large rows whose coordinators evaluate a transaction's commands next. The size of the replies is not
/// known in advance, so rows that together exceed the limit are asked in rounds, which grow while replies are small.
/// </summary>
internal static class EvaluationOrder
{
    private const int GrowthFactor = 16;

    /// <summary>Returns false if rows remain although the replies so far exceed the limit.</summary>
    public static bool TryTakeNext(TransactionRow[] remote, long bytesMax, List<TransactionRow> next)
    {
        int answered = remote.Count(static row => row.Remote is { AreKnown: true, WereTried: true });
        long replyBytes = remote.Sum(static row => row.Remote!.ReplyBytes);
        long leftBytes = bytesMax - replyBytes;
        long expectedToFit = answered == 0 ? 1
            : Math.Clamp(leftBytes / (1 + (replyBytes / answered)), 1, (long)answered * GrowthFactor);
        foreach (TransactionRow row in remote.Where(static row => !row.Remote!.AreKnown))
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
