using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>
/// An outbox (a key's undelivered change feed entries) that a <see cref="StreamRelay"/> has yet to move into the feed's
/// stream. The relay moves many outboxes in one atomic batch, and falls back to a slower transaction for an outbox that
/// fails repeatedly.
/// </summary>
internal sealed class PendingOutbox(ClaimedKey id, OutboxReport report)
{
    public ClaimedKey Id => id; // the partition and the hash of the outbox's key

    /// <summary>The newest of the replicas' reports that this outbox has entries.</summary>
    public OutboxReport Report { get; set; } = report;

    public byte[] Key => Report.Key;

    /// <summary>The number of consecutive batches that failed to move this outbox.</summary>
    public int Failures { get; set; }

    /// <summary>
    /// Whether the current batch reserves this outbox and waits for it, instead of skipping it when another transaction
    /// is using it.
    /// </summary>
    public bool IsClaimed { get; set; }

    /// <summary>The row version that the current batch has found empty or is emptying, or none.</summary>
    public Version EmptiedVersion { get; set; }

    /// <summary>Takes the outboxes for one transaction from a queue, and at least one if there is any.</summary>
    public static List<PendingOutbox> Take(Queue<PendingOutbox> queue, int countMax, long bytesMax)
    {
        List<PendingOutbox> taken = new(Math.Min(queue.Count, countMax));
        while (taken.Count < countMax && queue.TryPeek(out PendingOutbox? next)
            && (taken.Count == 0 || next.Report.Bytes <= bytesMax))
        {
            bytesMax -= next.Report.Bytes;
            taken.Add(queue.Dequeue());
        }
        return taken;
    }
}
