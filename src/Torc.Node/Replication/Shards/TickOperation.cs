using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Answers a request on the shard's next timer tick, or on the first tick after a given delay. Commands that run in
/// several steps use it as a sleep when they poll for state that has not reached this node yet.
/// </summary>
internal sealed class TickOperation(Shard shard, Request request) : Operation(shard.For.Core)
{
    private readonly long _dueMicros =
        request.Arguments.Count > 1 ? shard.Deadline((int)NumberArgument.At(request.Arguments, 1)) : 0;

    public override void OnTick()
    {
        if (shard.Now.MonotonicMicros >= _dueMicros)
            OnTimeout();
    }

    public override void OnTimeout()
    {
        shard.Replies.Send(request, "+OK\r\n"u8, refused: false, isReady: true);
        Unregister();
    }

    public override void OnPeerDown(ushort node)
    {
    }
}
