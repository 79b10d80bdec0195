using System.Text;
using Torc.Commands.Administration;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sentinel;

/// <summary>
/// The commands of the Sentinel port. None of them reads data or affects another connection, so they are exempt from
/// ACL rules: users that come from Redis have no rules for Sentinel's commands and channels.
/// </summary>
internal static class SentinelPortCommands
{
    private static readonly string[] ClientSubcommands =
        ["client|id", "client|getname", "client|setname", "client|setinfo"];

    /// <summary>
    /// Builds the port's command table. Each spec is copied from the node's main table, so a command has the same
    /// statistics on both ports.
    /// </summary>
    public static Dictionary<string, CommandSpec> Build(CommandTable table)
    {
        CommandSpec client = Find("client");
        CommandSpec[] guarded =
        [
            Find("sentinel"),
            Find("ping"),
            Find("echo"),
            client with { Subcommands = [.. client.Subcommands.Where(spec => ClientSubcommands.Contains(spec.Name))] },
            Replace("role", OnRole),
            Replace("info", OnInfo),
            Replace("subscribe", static (in context) => ClientOf(context).Subscribe(context, TopicKind.Channel)),
            Replace("psubscribe", static (in context) => ClientOf(context).Subscribe(context, TopicKind.Pattern)),
            Replace("unsubscribe", static (in context) => ClientOf(context).Unsubscribe(context, TopicKind.Channel)),
            Replace("punsubscribe", static (in context) => ClientOf(context).Unsubscribe(context, TopicKind.Pattern)),
        ];
        CommandSpec[] all = [Find("auth"), Find("hello"), Find("quit"), .. guarded.Select(Guard)];
        return all.ToDictionary(static spec => spec.Name, StringComparer.Ordinal);

        CommandSpec Find(string name) => table.Find(name)!;

        CommandSpec Replace(string name, SessionHandler handler) =>
            Find(name) with { Kind = CommandKind.Session, OnSession = handler, Channels = null };
    }

    public static SentinelClient ClientOf(in SessionContext context) => SentinelClient.Of(context.Session)!;

    /// <summary>Replaces the usual access check with <see cref="Admit"/>.</summary>
    private static CommandSpec Guard(CommandSpec spec) => spec with
    {
        Flags = (spec.Flags & ~CommandFlags.Admin) | CommandFlags.NoAuth | CommandFlags.Loading,
        Check = Admit,
        Subcommands = [.. spec.Subcommands.Select(Guard)],
    };

    private static bool Admit(Request request, ByteWriter reply)
    {
        Session session = request.Session!;
        SentinelClient client = SentinelClient.Of(session)!;
        if (client.Service.RequiresLogin && !session.Login.IsAuthenticated)
        {
            reply.Error(
                "NOAUTH Authentication required. Set your client's Sentinel password, or start the nodes with "
                + "sentinel-auth = no.");
            return false;
        }
        bool isRestricted = client.IsSubscribed && session.Protocol == RespProtocol.Resp2;
        if (isRestricted && !request.Spec.Has(CommandFlags.WhileSubscribed))
        {
            reply.Error($"ERR Can't execute '{request.Spec.Name}' while subscribed; use another connection or RESP3");
            return false;
        }
        return true;
    }

    private static void OnRole(in SessionContext context)
    {
        IReadOnlyList<string> names = ClientOf(context).Service.MasterNames;
        context.Reply.ArrayHeader(2);
        context.Reply.Bulk("sentinel"u8);
        context.Reply.ArrayHeader(names.Count);
        foreach (string name in names)
            context.Reply.Bulk(name);
    }

    private static void OnInfo(in SessionContext context)
    {
        Session session = context.Session;
        var sections = new List<string>();
        if (IsRequested(context.Arguments, "server"))
        {
            sections.Add(
                $"# Server\r\nredis_version:{RedisVersion.Of(session.Node).Text}\r\n"
                + $"redis_mode:{RedisVersion.ModeOf(session)}\r\n"
                + $"run_id:{NodeNames.RunId(session.Node)}\r\ntcp_port:{session.Node.Identity.Sentinel?.Port}\r\n");
        }
        if (IsRequested(context.Arguments, "sentinel"))
            sections.Add(SentinelSection(ClientOf(context).Service, session));
        context.Reply.VerbatimString(string.Join("\r\n", sections), session.Protocol);
    }

    private static string SentinelSection(SentinelService service, Session session)
    {
        SentinelTopology topology = service.Topology;
        var text = new StringBuilder($"# Sentinel\r\nsentinel_masters:{topology.Masters.Count}\r\n");
        for (int i = 0; i < topology.Masters.Count; i++)
        {
            string name = service.MasterNames[i];
            text.Append($"master{i}:name={name},status=ok,address={topology.Masters[name].NameFor(session)},");
            text.Append($"slaves={topology.ReplicasOf(name).Count},sentinels={topology.OtherSentinels.Count + 1}\r\n");
        }
        return text.ToString();
    }

    private static bool IsRequested(CommandBuffer arguments, string section) =>
        arguments.Count == 1 || Enumerable.Range(1, arguments.Count - 1)
            .Select(i => arguments[i].Text().ToLowerInvariant())
            .Any(name => name == section || name is "all" or "default" or "everything");
}
