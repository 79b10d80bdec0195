using Torc.Node.Clients.ClusterMode;
using Torc.Node.Cluster.Messages;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.PubSub;

/// <summary>
/// Unsubscribes cluster clients from a shard channel when another node becomes the master of its slot. As in Redis
/// Cluster, the clients are notified, and subscribe again at the new master.
/// </summary>
internal sealed class ShardChannelMoves(TorcNode node, Broker broker)
{
    private const long CheckIntervalMicros = 500 * Instant.MicrosPerMs;
    private long _nextMicros;

    public void Tick()
    {
        if (broker.CountOf(TopicKind.ShardChannel) == 0 || broker.Now.MonotonicMicros < _nextMicros)
            return;
        _nextMicros = broker.Now.MonotonicMicros + CheckIntervalMicros;
        foreach (Topic topic in broker.Topics.Of(TopicKind.ShardChannel).All
            .Where(static topic => topic.Subscribers.Count > 0).ToArray())
        {
            if (!Redirects.IsElsewhere(node, topic.Slot, broker.Now))
                continue;
            foreach (Subscriber subscriber in topic.Subscribers
                .Where(static subscriber => subscriber.Session.IsClusterClient).ToArray())
                End(subscriber, topic);
        }
    }

    private void End(Subscriber subscriber, Topic topic)
    {
        broker.RemoveSubscription(subscriber, topic);
        int start = broker.Outbox.ReplyBytes.Length;
        Confirmations.Unsubscribed(
            broker.Outbox.ReplyBytes, topic.Kind, topic.Name, subscriber.ShardChannels, RespProtocol.Resp3);
        broker.Push(subscriber, start..broker.Outbox.ReplyBytes.Length);
    }
}
