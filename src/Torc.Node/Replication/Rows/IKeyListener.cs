namespace Torc.Node.Replication.Rows;

/// <summary>
/// Is notified by <see cref="LocalRows"/> of every write to a user's key, in the step that stores it. Client-side
/// caching uses this (<see cref="Notifications.TrackingNotifier"/>).
/// </summary>
internal interface IKeyListener
{
    /// <param name="key">The key that was written.</param>
    /// <param name="changeId">A number that is the same on all replicas that make the same change.</param>
    /// <param name="author">The client that wrote the key (<see cref="Contracts.Writers"/>).</param>
    /// <param name="outbox">Collects the shard's output, such as events, for the current batch of inputs.</param>
    void OnStored(ReadOnlySpan<byte> key, ulong changeId, long author, Outbox outbox);

    /// <summary>Called when a database has been flushed in one partition.</summary>
    void OnFlushed(Outbox outbox);
}
