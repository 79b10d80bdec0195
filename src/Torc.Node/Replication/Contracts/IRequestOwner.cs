namespace Torc.Node.Replication.Contracts;

/// <summary>
/// A component of the shard that issues requests of its own, such as the background deletion of expired keys. It
/// receives their replies directly, because no client or peer waits for them.
/// </summary>
internal interface IRequestOwner
{
    /// <summary>Receives the reply. The operation that produced it is still on the call stack.</summary>
    void OnEnded(Request request, ReadOnlySpan<byte> reply);
}

/// <summary>
/// A component of the shard that is notified when a local request is answered, because other requests are waiting for
/// that reply.
/// </summary>
internal interface IReplyListener
{
    /// <param name="request">The answered request. Its operation has not ended yet.</param>
    /// <param name="reply">The reply, which is valid only during the call.</param>
    /// <param name="isReady">
    /// Whether the reply can be sent without waiting for the local log to become durable, as when another node
    /// coordinated the request.
    /// </param>
    void OnReply(Request request, ReadOnlySpan<byte> reply, bool isReady);
}
