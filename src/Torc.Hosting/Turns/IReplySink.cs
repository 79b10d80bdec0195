using Torc.Node;

namespace Torc.Hosting.Turns;

/// <summary>Delivers a shard's replies to the client connections that are waiting for them.</summary>
internal interface IReplySink
{
    /// <param name="outbox">The shard's output buffer, which holds the encoded replies.</param>
    /// <param name="replies">One of the outbox's lists of replies.</param>
    void Deliver(Outbox outbox, List<SessionReply> replies);
}
