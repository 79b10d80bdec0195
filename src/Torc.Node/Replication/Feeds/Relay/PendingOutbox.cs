using Torc.Node.Replication.Commits;

namespace Torc.Node.Replication.Feeds.Relay;

/// <summary>A reported outbox in the queue, the batch or the fallback of its <see cref="StreamRelay"/>.</summary>
internal sealed class PendingOutbox(ClaimedKey id, OutboxReport report)
{
    public ClaimedKey Id => id;

    /// <summary>The report with the highest version.</summary>
    public OutboxReport Report { get; set; } = report;

    public byte[] Key => Report.Key;

    /// <summary>The batches in a row that could not move it.</summary>
    public int Failures { get; set; }

    /// <summary>The current batch claims it, and waits until it is free.</summary>
    public bool IsClaimed { get; set; }

    /// <summary>The version in which the current batch has found it empty, or empties it. Otherwise none.</summary>
    public Version Emptied { get; set; }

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
