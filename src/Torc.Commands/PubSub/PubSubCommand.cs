using Torc.Core.Maps;
using Torc.Node.Clients.PubSub;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.PubSub;

/// <summary>
/// PUBSUB: reports the subscriptions of the whole cluster. Cluster clients query every node and add up the replies, so
/// on their port a node reports only its own subscribers.
/// </summary>
internal static class PubSubCommand
{
    private const CommandFlags Flags = CommandFlags.PubSub | CommandFlags.Loading | CommandFlags.Stale;

    private static readonly string[] Help =
    [
        "CHANNELS [<pattern>]", "    List the channels that have subscribers, optionally filtered by <pattern>.",
        "NUMPAT", "    Count the distinct patterns that have subscribers.",
        "NUMSUB [<channel> ...]", "    Count the subscribers of each <channel>.",
        "    Clients that subscribed by pattern are not counted.",
        "SHARDCHANNELS [<pattern>]", "    Like CHANNELS, but for shard channels.",
        "SHARDNUMSUB [<shardchannel> ...]", "    Like NUMSUB, but for shard channels.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "pubsub", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "pubsub", Since = "2.8.0",
            Complexity = "Varies by subcommand", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that report channels and their subscribers.",
            Subcommands =
            [
                Make("channels", -2, "2.8.0", static (broker, request) => Channels(broker, request, TopicKind.Channel), "[pattern]",
                    "Lists the channels that have subscribers on any node. On the port for cluster clients, it covers "
                        + "only this node."),
                Make("numpat", 2, "2.8.0", CountPatterns, "",
                    "Counts the distinct patterns that have subscribers, on the same nodes as PUBSUB CHANNELS."),
                Make("numsub", -2, "2.8.0", static (broker, request) => Count(broker, request, TopicKind.Channel), "[channel [channel ...]]",
                    "Counts the subscribers of each channel, on the same nodes as PUBSUB CHANNELS."),
                Make("shardchannels", -2, "7.0.0", static (broker, request) => Channels(broker, request, TopicKind.ShardChannel), "[pattern]",
                    "Like PUBSUB CHANNELS, but for shard channels."),
                Make("shardnumsub", -2, "7.0.0",
                    static (broker, request) => Count(broker, request, TopicKind.ShardChannel),
                    "[shardchannel [shardchannel ...]]",
                    "Like PUBSUB NUMSUB, but for shard channels."),
                HelpCommand.Make("pubsub", "6.2.0", CategoryNames.Slow, Help, "pubsub"),
            ],
        },
    ];

    private static CommandSpec Make(string name, int arity, string since, BrokerHandler handler, string syntax, string summary) => new()
    {
        Name = "pubsub|" + name,
        Arity = arity,
        Kind = CommandKind.Broker,
        OnBroker = handler,
        Check = name.EndsWith("channels", StringComparison.Ordinal) ? HasOnePattern : null,
        Flags = Flags,
        MinClusterLevel = ClusterLevel.PubSub,
        Categories = CategoryNames.PubSubSlow,
        Group = "pubsub",
        Since = since,
        Complexity = name == "numpat" ? "O(1)" : "O(N) for N channels",
        Syntax = syntax,
        Summary = summary,
    };

    private static bool HasOnePattern(Request request, ByteWriter reply)
    {
        if (request.Arguments.Count <= 3)
            return request.Arguments.Count == 2 || GlobPattern.Check(request.Arguments[2], reply);
        reply.Error(CommandErrors.WrongSubcommand(request.Arguments));
        return false;
    }

    private static int CountOf(Topic topic, Request request) => topic.Subscribers.Count + (request.Session!.IsClusterClient ? 0 : topic.RemoteCount);

    private static void Channels(Broker broker, Request request, TopicKind kind)
    {
        GlobPattern? pattern = request.Arguments.Count == 3 ? new GlobPattern(request.Arguments[2]) : null;
        Topic[] found = [.. broker.Topics.Of(kind).All.Where(topic => CountOf(topic, request) > 0
            && (pattern is null || pattern.Matches(topic.Name)) && broker.Revocations.MayList(request, topic.Name))];
        ByteWriter reply = broker.BeginReply();
        reply.ArrayHeader(found.Length);
        foreach (Topic topic in found)
            reply.Bulk(topic.Name);
        broker.EndReply(request);
    }

    private static void CountPatterns(Broker broker, Request request)
    {
        broker.BeginReply().Integer(broker.Topics.Of(TopicKind.Pattern).All.Count(topic => CountOf(topic, request) > 0));
        broker.EndReply(request);
    }

    private static void Count(Broker broker, Request request, TopicKind kind)
    {
        ByteWriter reply = broker.BeginReply();
        reply.ArrayHeader((request.Arguments.Count - 2) * 2);
        for (int i = 2; i < request.Arguments.Count; i++)
        {
            reply.Bulk(request.Arguments[i]);
            reply.Integer(broker.Topics.Of(kind).Find(request.Arguments[i]) is { } topic ? CountOf(topic, request) : 0);
        }
        broker.EndReply(request);
    }
}
