using Torc.Node.Replication.Rows;

namespace Torc.Node.Replication.Notifications;

/// <summary>
/// Reports each key that <see cref="LocalRows"/> stores to the broker, as a <see cref="KeyEventRecord"/>, so that the
/// broker can invalidate client-side caches.
/// </summary>
internal sealed class TrackingNotifier(ChangeNumbers numbers) : IKeyListener
{
    // The author is the ID of the local client that wrote the key, or 0. The outbox collects the shard's output.
    public void OnStored(ReadOnlySpan<byte> key, long author, Outbox outbox) =>
        KeyEventRecord.Write(outbox.KeyEvents, KeyEventRecord.Stored, key, author, numbers.Next());

    public void OnFlushed(Outbox outbox) =>
        KeyEventRecord.Write(outbox.KeyEvents, KeyEventRecord.Flushed, default, client: 0, numbers.Next());
}
