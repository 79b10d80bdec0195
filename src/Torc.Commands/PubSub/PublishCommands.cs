using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.PubSub;

/// <summary>
/// PUBLISH and SPUBLISH. A message is sent only after all earlier commands of its connection have been answered.
/// </summary>
internal static class PublishCommands
{
    private const CommandFlags Flags = CommandFlags.PubSub | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast;

    /// <summary>
    /// In Channels, <c>AreAll: false</c> means that only the first argument is a channel for ACL checks. Propagated
    /// commands are those that Redis sends to its replicas, so CLIENT PAUSE WRITE delays them.
    /// </summary>
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "publish", Arity = 3, Kind = CommandKind.Broker, OnBroker = static (broker, request) => broker.Publish(request, TopicKind.Channel),
            Traits = CommandTraits.Propagated,
            Flags = Flags, MinClusterLevel = ClusterLevel.PubSub, Categories = CategoryNames.PubSubFast, Group = "pubsub",
            Since = "2.0.0", Channels = (TopicKind.Channel, AreAll: false),
            Complexity = "O(N+M) for N subscribers of the channel and M subscribed patterns",
            Syntax = "channel message",
            Summary = "Sends a message to a channel's subscribers on all nodes, and returns their number.",
        },
        new()
        {
            Name = "spublish", Arity = 3, Kind = CommandKind.Broker, OnBroker = static (broker, request) => broker.Publish(request, TopicKind.ShardChannel),
            Traits = CommandTraits.Propagated,
            Flags = Flags, MinClusterLevel = ClusterLevel.PubSub, Categories = CategoryNames.PubSubFast, Group = "pubsub", Since = "7.0.0",
            Keys = KeyPositions.One, KeySpecFlags = ShardChannels.KeyUses, Channels = (TopicKind.ShardChannel, AreAll: false),
            Complexity = "O(N) for N subscribers of the shard channel",
            Syntax = "shardchannel message",
            Summary = "Sends a message to a shard channel's subscribers on all nodes, and returns their number.",
        },
    ];
}
