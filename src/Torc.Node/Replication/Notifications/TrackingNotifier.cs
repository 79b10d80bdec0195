using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Notifications;

/// <summary>
/// Reports each key that this shard stores to the node's pub/sub broker, which invalidates client-side caches (CLIENT
/// TRACKING). Each report has a sequence number, which orders the write relative to clients' reads.
/// </summary>
internal sealed class TrackingNotifier(ChangeNumbers numbers) : IKeyListener
{
    public void OnStored(ReadOnlySpan<byte> key, ulong changeId, long author, Outbox outbox) =>
        KeyEventRecord.Write(outbox.KeyEvents, KeyEventRecord.Stored, key, author, numbers.Next(), changeId);

    public void OnFlushed(Outbox outbox) =>
        KeyEventRecord.Write(outbox.KeyEvents, KeyEventRecord.Flushed, default, client: 0, numbers.Next());
}
