using Torc.Base;
using Torc.Node;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Shards;

/// <summary>
/// Returns replies that were waiting for the log to the event loop that ran their requests. That loop serves their
/// connections, so all replies of one group commit are sent in a single loop iteration.
/// </summary>
internal sealed class ReplyDelivery : IRoundWork
{
    private ShardHost? _host;
    private Outbox? _outbox; // the shard's output buffer, which holds the replies

    /// <summary>
    /// Delivers the replies on <paramref name="loop"/>, or on this thread if the requests did not run on an event loop.
    /// </summary>
    internal static void Start(ShardHost host, Outbox outbox, EventLoop? loop)
    {
        if (loop is null || loop == EventLoop.Current)
        {
            host.Deliver(outbox);
            return;
        }
        ReplyDelivery delivery = FreeList<ReplyDelivery>.Rent();
        delivery._host = host;
        delivery._outbox = outbox;
        loop.Post(delivery);
    }

    /// <summary>Called by the event loop in its next iteration (round).</summary>
    public void RunInRound()
    {
        ShardHost host = _host!;
        Outbox outbox = _outbox!;
        _host = null;
        _outbox = null;
        FreeList<ReplyDelivery>.Return(this);
        host.Deliver(outbox);
    }
}
