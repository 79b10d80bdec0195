using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.PubSub;

/// <summary>
/// The commands that subscribe and unsubscribe. A subscription receives messages published through any node.
/// </summary>
internal static class SubscribeCommands
{
    private const CommandFlags Flags = CommandFlags.PubSub | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.WhileSubscribed;
    private const string PerChannelComplexity = "O(N) for N channels";

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("subscribe", -2, "2.0.0", TopicKind.Channel, "channel [channel ...]", PerChannelComplexity,
            "Subscribes this connection to channels. It receives the messages that are published through any node."),
        Make("unsubscribe", -1, "2.0.0", TopicKind.Channel, "[channel [channel ...]]", "O(N) for N channels",
            "Ends this connection's subscriptions to the given channels, or to all channels."),
        Make("psubscribe", -2, "2.0.0", TopicKind.Pattern, "pattern [pattern ...]", "O(N) for N patterns",
            "Subscribes this connection to every channel that matches a pattern, whichever node a message is published "
                + "through."),
        Make("punsubscribe", -1, "2.0.0", TopicKind.Pattern, "[pattern [pattern ...]]", "O(N) for N patterns",
            "Ends this connection's subscriptions to the given patterns, or to all patterns."),
        Make("ssubscribe", -2, "7.0.0", TopicKind.ShardChannel, "shardchannel [shardchannel ...]", PerChannelComplexity,
            "Subscribes this connection to shard channels. On the port for cluster clients, send it to the master of "
                + "their slot.")
            with { Traits = CommandTraits.FailsInTransaction },
        Make("sunsubscribe", -1, "7.0.0", TopicKind.ShardChannel, "[shardchannel [shardchannel ...]]",
            "O(N) for N shard channels",
            "Ends this connection's subscriptions to the given shard channels, or to all of them."),
    ];

    private static CommandSpec Make(string name, int arity, string since, TopicKind kind, string syntax, string complexity, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Broker,
        OnBroker = arity == -1 ? (broker, request) => broker.Unsubscribe(request, kind) : (broker, request) => broker.Subscribe(request, kind),
        Flags = Flags,
        // ACLs check all arguments as channel names, except when unsubscribing (arity -1).
        Channels = arity == -1 ? null : (kind, AreAll: true),
        Keys = kind == TopicKind.ShardChannel ? KeyPositions.All : KeyPositions.None,
        KeySpecFlags = kind == TopicKind.ShardChannel ? ShardChannels.KeyUses : [],
        Check = kind == TopicKind.ShardChannel ? ShardChannels.AreInOneSlot
            : name == "psubscribe" ? CheckPatterns : null,
        MinClusterLevel = ClusterLevel.PubSub,
        Categories = CategoryNames.PubSubSlow,
        Group = "pubsub",
        Since = since,
        Complexity = complexity,
        Syntax = syntax,
        Summary = summary,
    };

    private static bool CheckPatterns(Request request, ByteWriter reply) =>
        Enumerable.Range(1, request.Arguments.Count - 1).All(i => GlobPattern.Check(request.Arguments[i], reply));
}
