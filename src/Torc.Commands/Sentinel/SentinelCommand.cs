using Torc.Node.Clients.ClusterMode;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sentinel;

/// <summary>
/// The SENTINEL subcommands that clients use for discovery. They work only on the Sentinel port, because
/// StackExchange.Redis treats a server as either a Sentinel or a data server, never as both.
/// </summary>
internal static class SentinelCommand
{
    private const string MasterName = "master-name";

    private static readonly string[] Help =
    [
        "GET-MASTER-ADDR-BY-NAME <master-name>", "    Show the host and port that clients should use.",
        "MASTERS", "    Describe that node once for each name in sentinel-master-name.",
        "MASTER <master-name>", "    Describe that node.",
        "REPLICAS <master-name>", "    List the other healthy nodes that have a sentinel-replica-port.",
        "SENTINELS <master-name>", "    List the other reachable nodes that have a Sentinel port.",
        "CKQUORUM <master-name>", "    Check that this node reaches enough nodes to name a master.",
        "MYID", "    Show this node's ID.",
    ];

    public static CommandSpec Spec => new()
    {
        Name = "sentinel",
        Arity = -2,
        Kind = CommandKind.Session,
        Categories = CategoryNames.Slow,
        Group = "sentinel",
        Since = "2.8.4",
        Summary = "Directs Sentinel clients to a live node. It is available only on the sentinel-port.",
        Subcommands =
        [
            Make("get-master-addr-by-name", OnAddress, MasterName,
                "Returns the host and port of the node that Sentinel clients should use."),
            Make("get-primary-addr-by-name", OnAddress, MasterName, "Valkey's name for GET-MASTER-ADDR-BY-NAME."),
            Make("masters", OnMasters, "", "Describes the master once for each name in sentinel-master-name."),
            Make("primaries", OnMasters, "", "Valkey's name for MASTERS."),
            Make("master", OnMaster, MasterName, "Describes the node that Sentinel clients should use."),
            Make("primary", OnMaster, MasterName, "Valkey's name for MASTER."),
            Make("replicas", OnReplicas, MasterName,
                "Lists the other healthy nodes of this data center that have a sentinel-replica-port."),
            Make("slaves", OnReplicas, MasterName, "The older name for REPLICAS."),
            Make("sentinels", OnSentinels, MasterName,
                "Lists the other reachable nodes of this data center that have a Sentinel port."),
            Make("ckquorum", OnCheckQuorum, MasterName, "Checks that this node reaches enough nodes to name a master."),
            Make("myid", OnMyId, "", "Returns this node's ID, as CLUSTER MYID does."),
            HelpCommand.Make("sentinel", "6.2.0", CategoryNames.Slow, Help, "sentinel"),
        ],
    };

    private static CommandSpec Make(string name, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "sentinel|" + name,
        Arity = syntax.Length == 0 ? 2 : 3,
        Kind = CommandKind.Session,
        OnSession = (in SessionContext context) =>
        {
            if (SentinelClient.Of(context.Session) is null)
                context.Reply.Error("ERR SENTINEL works only on the Sentinel port; set sentinel-port and use it"u8);
            else
                handler(context);
        },
        Flags = CommandFlags.Loading | CommandFlags.Stale | CommandFlags.NoScript,
        Categories = CategoryNames.Slow,
        Group = "sentinel",
        Since = "2.8.4",
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnAddress(in SessionContext context)
    {
        if (!ServiceOf(context).Topology.Masters.TryGetValue(context.Arguments[2].Text(), out SentinelInstance? master))
        {
            context.Reply.NullArray(context.Session.Protocol);
            return;
        }
        context.Reply.ArrayHeader(2);
        context.Reply.Bulk(master.HostFor(context.Session));
        context.Reply.BulkInteger(master.Port);
    }

    private static void OnMasters(in SessionContext context)
    {
        SentinelService service = ServiceOf(context);
        SentinelTopology topology = service.Topology;
        IReadOnlyList<string> names = topology.HasMasters ? service.MasterNames : [];
        context.Reply.ArrayHeader(names.Count);
        foreach (string name in names)
            WriteMaster(context, name, topology);
    }

    private static void OnMaster(in SessionContext context)
    {
        if (FindTopology(context) is { } topology && CheckQuorum(context, topology))
            WriteMaster(context, context.Arguments[2].Text(), topology);
    }

    private static void OnReplicas(in SessionContext context)
    {
        if (FindTopology(context) is not { } topology)
            return;
        string name = context.Arguments[2].Text();
        IReadOnlyList<SentinelInstance> replicas = topology.ReplicasOf(name);
        context.Reply.ArrayHeader(replicas.Count);
        foreach (SentinelInstance replica in replicas)
        {
            SentinelInstance master = topology.Masters[name];
            WriteInstance(
                context, replica.NameFor(context.Session), replica,
                ("flags", "slave"),
                ("role-reported", "slave"),
                ("master-link-status", "ok"),
                ("master-host", master.HostFor(context.Session)),
                ("master-port", $"{master.Port}"));
        }
    }

    private static void OnSentinels(in SessionContext context)
    {
        if (FindTopology(context) is not { } topology)
            return;
        context.Reply.ArrayHeader(topology.OtherSentinels.Count);
        foreach (SentinelInstance sentinel in topology.OtherSentinels)
            WriteInstance(context, sentinel.Id, sentinel, ("flags", "sentinel"));
    }

    private static void OnCheckQuorum(in SessionContext context)
    {
        if (FindTopology(context) is { } topology && CheckQuorum(context, topology))
            context.Reply.SimpleString($"OK {topology.Reachable} reachable, and the quorum is {topology.Quorum}");
    }

    private static void OnMyId(in SessionContext context) =>
        context.Reply.Bulk(
            context.View.Map is { } map ? NodeNames.OfNode(map.ClusterId, context.View.Self) : NodeNames.None);

    private static SentinelService ServiceOf(in SessionContext context) =>
        SentinelPortCommands.ClientOf(context).Service;

    /// <summary>Writes an error and returns null if the command names an unknown master.</summary>
    private static SentinelTopology? FindTopology(in SessionContext context)
    {
        SentinelService service = ServiceOf(context);
        if (service.MasterNames.Contains(context.Arguments[2].Text()))
            return service.Topology;
        context.Reply.Error(
            $"ERR No such master with that name; sentinel-master-name is '{string.Join(' ', service.MasterNames)}'");
        return null;
    }

    private static bool CheckQuorum(in SessionContext context, SentinelTopology topology)
    {
        if (topology.HasMasters)
            return true;
        context.Reply.Error(
            $"NOQUORUM this node reaches {topology.Reachable} of the {topology.Quorum} cluster members that it needs "
            + "to name a master; ask another node");
        return false;
    }

    private static void WriteMaster(in SessionContext context, string name, SentinelTopology topology) => WriteInstance(
        context, name, topology.Masters[name],
        ("flags", "master"),
        ("role-reported", "master"),
        ("down-after-milliseconds", $"{context.Session.Node.Options.PeerSilenceMs}"),
        ("num-slaves", $"{topology.ReplicasOf(name).Count}"),
        ("num-other-sentinels", $"{topology.OtherSentinels.Count}"),
        ("quorum", $"{topology.Quorum}"));

    /// <summary>Some clients read the first five fields by position, so flags must be the first detail.</summary>
    private static void WriteInstance(
        in SessionContext context, string name, SentinelInstance instance, params (string, string)[] details)
    {
        (string, string)[] fields =
        [
            ("name", name),
            ("ip", instance.HostFor(context.Session)),
            ("port", $"{instance.Port}"),
            ("runid", instance.Id),
            .. details,
        ];
        context.Reply.MapHeader(fields.Length, context.Session.Protocol);
        foreach ((string key, string value) in fields)
        {
            context.Reply.Bulk(key);
            context.Reply.Bulk(value);
        }
    }
}
