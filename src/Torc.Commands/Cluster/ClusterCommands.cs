using System.Diagnostics.CodeAnalysis;
using System.Text;
using Torc.Commands.Administration;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Cluster;

/// <summary>
/// CLUSTER: presents the ring in Redis Cluster's terms, for clients that route by slot. Every reply is derived from a
/// <see cref="ClientTopology"/>.
/// </summary>
internal static class ClusterCommands
{
    private static readonly string[] Help =
    [
        "COUNTKEYSINSLOT <slot>", "    Count the keys of <slot>, whichever nodes store them.",
        "GETKEYSINSLOT <slot> <count>", "    List up to <count> keys of <slot>, whichever nodes store them.",
        "INFO", "    Summarize the cluster's health as this node sees it.",
        "KEYSLOT <key>", "    Compute the slot to which <key> belongs.",
        "LINKS", "    List this node's connections to the other nodes.",
        "MYID", "    Show how cluster clients identify this node.",
        "MYSHARDID", "    Same as MYID, because each node is reported as its own shard.",
        "NODES", "    List the nodes, one per line, with these fields:",
        "    ID, address, flags, master, last ping, last pong, epoch, link state and slots.",
        "REPLICAS <node-id>", "    Always an empty list, because each node is reported as a master.",
        "SHARDS", "    List each node as a shard, with its slot ranges.",
        "SLOTS", "    List the slot ranges. An entry has the first and last slot,",
        "    followed by the host, port and ID of the nodes that serve them.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "cluster", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "cluster",
            Since = "3.0.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that Redis Cluster clients use to discover nodes and slots.",
            Subcommands = RefusedIfStandalone(
            [
                Make("info", 2, "3.0.0", OnInfo, "", "Summarizes the cluster's health as this node sees it."),
                Make("keyslot", 3, "3.0.0", OnKeySlot, "key", "Computes the slot to which a key belongs."),
                Make("links", 2, "7.0.0", OnLinks, "", "Lists this node's connections to the other nodes. Two nodes "
                    + "share one connection, which is listed once for each direction."),
                MakeReplicas("replicas", "5.0.0"),
                MakeReplicas("slaves", "3.0.0"),
                Make("myid", 2, "3.0.0", OnMyId, "", "Returns the name by which cluster clients identify this node."),
                Make("myshardid", 2, "7.2.0", OnMyShardId, "",
                    "Same as CLUSTER MYID, because each node is reported as its own shard."),
                Make("nodes", 2, "3.0.0", OnNodes, "",
                    "Lists the nodes with their addresses, flags and slots, in Redis Cluster's text format."),
                Make("shards", 2, "7.0.0", ShardsReply.Write, "", "Lists each node as a shard, with its slot ranges."),
                Make("slots", 2, "3.0.0", OnSlots, "", "Lists the slot ranges and the nodes that serve each range."),
                .. SlotKeysCommands.Specs,
                .. RefusedClusterCommands.Specs,
                HelpCommand.Make("cluster", "5.0.0", CategoryNames.Slow, Help, "cluster"),
            ]),
        },
    ];

    /// <summary>
    /// With info-cluster-enabled off, the ordinary port refuses every subcommand as a standalone Redis does, because
    /// programs probe with them. The error must not say "cluster mode", which JuiceFS takes for a cluster's answer.
    /// </summary>
    private static CommandSpec[] RefusedIfStandalone(CommandSpec[] specs) => Array.ConvertAll(specs, spec => spec with
    {
        Check = (request, reply) =>
        {
            if (request.Session is not { } session || RedisVersion.IsClusterEnabled(session))
                return spec.Check?.Invoke(request, reply) ?? true;
            reply.Error("ERR This instance has cluster support disabled"u8);
            return false;
        },
    });

    private static CommandSpec Make(string name, int arity, string since, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "cluster|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = name is "slots" or "shards" ? CommandFlags.Loading | CommandFlags.Stale : CommandFlags.Stale,
        Tips = name is "keyslot" or "myid" ? [] : CommandTips.Nondeterministic,
        Categories = CategoryNames.Slow,
        Group = "cluster",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    private static CommandSpec MakeReplicas(string name, string since)
    {
        CommandSpec spec = Make(name, 3, since, OnReplicas, "node-id",
            "Returns an empty list for any member, because each node is reported as a master without replicas.");
        return spec with { Flags = spec.Flags | CommandFlags.Admin, Categories = CategoryNames.Administration };
    }

    private static void OnReplicas(in SessionContext context)
    {
        if (!TryMap(context, out ClusterMap map))
            return;
        string name = context.Arguments[2].Text();
        if (map.Nodes.Any(node => NodeNames.OfNode(map.ClusterId, node.Id) == name))
            context.Reply.ArrayHeader(0);
        else
            context.Reply.Error($"ERR Unknown node {name}");
    }

    private static void OnLinks(in SessionContext context)
    {
        if (!TryMap(context, out ClusterMap map))
            return;
        IReadOnlyList<LinkDescription> links = context.Host.PeerLinks;
        context.Reply.ArrayHeader(2 * links.Count);
        foreach (LinkDescription link in links)
        {
            WriteLink(context, map, "to", link);
            WriteLink(context, map, "from", link with { UnsentBytes = 0 });
        }
    }

    private static void WriteLink(in SessionContext context, ClusterMap map, string direction, LinkDescription link)
    {
        ByteWriter reply = context.Reply;
        reply.MapHeader(6, context.Request.Protocol);
        reply.Bulk("direction"u8);
        reply.Bulk(direction);
        reply.Bulk("node"u8);
        reply.Bulk(NodeNames.OfNode(map.ClusterId, link.Node));
        reply.Bulk("create-time"u8);
        reply.Integer(link.OpenedWallMs);
        reply.Bulk("events"u8);
        reply.Bulk(link.UnsentBytes > 0 ? "rw" : "r");
        reply.Bulk("send-buffer-allocated"u8);
        reply.Integer(link.UnsentBytes);
        reply.Bulk("send-buffer-used"u8);
        reply.Integer(link.UnsentBytes);
    }

    private static void OnKeySlot(in SessionContext context) => context.Reply.Integer(Slots.Of(context.Arguments[2]));

    private static void OnMyId(in SessionContext context)
    {
        if (TryTopology(context, out ClientTopology? topology))
            context.Reply.Bulk(NodeNames.OfNode(topology.Map.ClusterId, context.View.Self));
    }

    /// <summary>Replies with the node ID, because each node is reported as its own shard without replicas.</summary>
    private static void OnMyShardId(in SessionContext context) => OnMyId(context);

    private static void OnInfo(in SessionContext context)
    {
        ClientTopology? topology = context.Session.Node.Topology.GetCurrent(context.Now);
        int assigned = topology is null ? 0 : Slots.Count;
        int served = topology is null ? 0 : topology.PartitionsServed * topology.Map.SlotsPerPartition;
        int masters = topology?.Ranges.Select(static range => range.Master).Distinct().Count() ?? 0;
        ulong epoch = topology?.Map.Epoch ?? 0;
        var text = new StringBuilder();
        text.Append($"cluster_enabled:1\r\ncluster_state:{(served == Slots.Count ? "ok" : "fail")}\r\n");
        text.Append($"cluster_slots_assigned:{assigned}\r\ncluster_slots_ok:{served}\r\n");
        text.Append($"cluster_slots_pfail:0\r\ncluster_slots_fail:{assigned - served}\r\n");
        text.Append($"cluster_known_nodes:{topology?.Nodes.Count ?? 0}\r\ncluster_size:{masters}\r\n");
        text.Append($"cluster_current_epoch:{epoch}\r\ncluster_my_epoch:{epoch}\r\n");
        context.Reply.VerbatimString(text.ToString(), context.Request.Protocol);
    }

    private static void OnSlots(in SessionContext context)
    {
        if (!TryTopology(context, out ClientTopology? topology))
            return;
        ByteWriter reply = context.Reply;
        reply.ArrayHeader(topology.Ranges.Count);
        foreach (SlotRange range in topology.Ranges)
        {
            ListedNode node = topology.Find(range.Master)!;
            reply.ArrayHeader(3);
            reply.Integer(range.First);
            reply.Integer(range.Last);
            reply.ArrayHeader(4);
            reply.Bulk(HostOf(context, node));
            reply.Integer(node.Port);
            reply.Bulk(node.Name);
            reply.ArrayHeader(0);
        }
    }

    private static void OnNodes(in SessionContext context)
    {
        if (!TryTopology(context, out ClientTopology? topology))
            return;
        var text = new StringBuilder();
        foreach (ListedNode node in topology.Nodes)
        {
            string flags = node.Id == context.View.Self ? "myself,master" : "master";
            text.Append($"{node.Name} {HostOf(context, node)}:{node.Port}@{node.PeerPort} {flags} - 0 0 {topology.Map.Epoch} connected");
            foreach (SlotRange range in topology.Ranges)
            {
                if (range.Master == node.Id)
                    text.Append(range.First == range.Last ? $" {range.First}" : $" {range.First}-{range.Last}");
            }
            text.Append('\n');
        }
        context.Reply.VerbatimString(text.ToString(), context.Request.Protocol);
    }

    internal static bool TryMap(in SessionContext context, out ClusterMap map)
    {
        map = context.View.Map!;
        if (map is null)
            context.Reply.Error("CLUSTERDOWN the cluster is not formed yet: Torc is waiting for its first nodes"u8);
        return map is not null;
    }

    /// <summary>
    /// Gets the topology to report to this client, or writes an error. A client that has already seen several databases
    /// in CONFIG GET, as StackExchange.Redis does, is shown the cluster as a single server.
    /// </summary>
    internal static bool TryTopology(in SessionContext context, [NotNullWhen(true)] out ClientTopology? topology)
    {
        // During discovery, cluster clients try the next node after a LOADING error, but give up after other errors.
        topology = context.View.IsFormed && context.View.Membership < MembershipState.Removed ? context.Session.Node.Topology.GetCurrent(context.Now) : null;
        if (topology is null)
            context.Reply.Error("LOADING this node is not a member of a formed cluster; try another node"u8);
        if (context.Session.KnowsOfMultipleDatabases)
            topology = topology?.AsOneServer(context.View.Self);
        return topology is not null;
    }

    /// <summary>
    /// Returns the host to advertise for a node. As in Redis, an unknown host is reported as empty, which means "use
    /// the address that you connected to". Not all clients support this, so a loopback client gets the loopback
    /// address.
    /// </summary>
    internal static string HostOf(in SessionContext context, ListedNode node)
    {
        if (node.Host.Length > 0 || node.Id != context.View.Self)
            return node.Host;
        string local = context.Session.LocalAddress;
        string host = local[..Math.Max(0, local.LastIndexOf(':'))].Trim('[', ']').Replace("::ffff:", "", StringComparison.Ordinal);
        return host == "::1" || host.StartsWith("127.", StringComparison.Ordinal) ? host : "";
    }
}
