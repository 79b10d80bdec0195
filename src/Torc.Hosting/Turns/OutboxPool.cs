using Torc.Node;
using Torc.Platform.Runtime;

namespace Torc.Hosting.Turns;

/// <summary>
/// A pool of outboxes, the buffers in which shards collect their replies and messages. Large buffers are released, so
/// that a burst does not retain memory indefinitely.
/// </summary>
internal sealed class OutboxPool
{
    private const int PooledMax = 256;
    private const int PooledReplyBytesMax = 256 * 1024;
    private readonly ObjectPool<Outbox> _pool = new(PooledMax);

    /// <summary>
    /// The outbox that this thread used last. It is preferred because it is probably still in the CPU cache.
    /// </summary>
    [ThreadStatic]
    private static Outbox? _last;

    internal Outbox Rent()
    {
        (Outbox? last, _last) = (_last, null);
        return last ?? _pool.Rent();
    }

    internal void Return(Outbox outbox)
    {
        outbox.Clear();
        outbox.ReplyBytes.ClearAndTrim(PooledReplyBytesMax);
        if (_last is null)
            _last = outbox;
        else
            _pool.Return(outbox);
    }
}
