using Spectre.Console;
using Torc.Protocols.Resp;
using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Sockets;
using Torc.Server.Services.Health;

namespace Torc.Server.Cli.Dev;

/// <summary>
/// Implements <c>torc dev --join</c>. It finds the running development cluster by probing its ports, plans new nodes
/// with the members as seeds, and approves their join requests.
/// </summary>
internal sealed class DevJoin
{
    private readonly HostAndPort _member;
    private readonly NodeAccess _access;

    private DevJoin(HostAndPort member, NodeAccess access, IReadOnlyList<DevNodePlan> plans)
    {
        _member = member;
        _access = access;
        Plans = plans;
    }

    internal IReadOnlyList<DevNodePlan> Plans { get; }

    /// <summary>
    /// Finds the cluster and plans the new nodes. Returns null, after printing the error, if its status cannot be read.
    /// </summary>
    internal static async Task<DevJoin?> Find(DevOptions wish, CancellationToken cancelled)
    {
        NodeAccess access = wish.AccessWithPassword;
        int http = wish.Settings.Get(SettingTable.HttpPort);
        HostAndPort[] doors = [.. Enumerable.Range(http, DevOptions.NodesMax).Select(wish.Address)];
        HostAndPort door = Array.Find(doors, door => NodePorts.ForClients(door, access) is not null);
        if (door == default)
            throw new SettingException(
                $"no development cluster is running: no node answers at {doors[0]} or the following ports. Start one "
                    + $"with '{SelfInvocation.Typed} dev', or pass the same --http-port, --port, --peer-port, --data "
                    + "and --tls as the running cluster.");
        if (await NodeClient.Get($"{door}", access, "/v1/status", StatusJson.Default.ClusterStatus, cancelled) is not { } answer)
            return null;
        NodeStatus[] up = [.. answer.Value.Nodes.Where(static node => node.State is "up" or "incomplete")];
        HostAndPort member = NodePorts.ForClients(door, access)
            ?? throw new IOException($"the node at {door} no longer responds");
        // Put the new node's data next to the other nodes' data, even if the cluster was started from another
        // directory.
        if (wish.Settings.IsDefault(SettingTable.Data)
            && Path.GetDirectoryName(Ask(member, access, SettingTable.Data)) is { Length: > 0 } root
            && Directory.Exists(root))
            wish = wish with { Root = root };
        int first = Math.Max(DevData.Read(wish.Root).Next, answer.Value.Nodes.Max(static node => node.Id) + 1);
        IReadOnlyList<DevNodePlan> plans = PlanNodes(wish, [.. up.Select(static node => node.PeerAddress)], first, wish.Nodes ?? 1);
        return new DevJoin(member, access, wish.Settings.IsDefault(SettingTable.ClusterName)
            ? DevClusterName.Add(plans, Ask(member, access, SettingTable.ClusterName))
            : plans);
    }

    /// <summary>Plans <paramref name="count"/> nodes on free ports, numbered from <paramref name="first"/>.</summary>
    internal static IReadOnlyList<DevNodePlan> PlanNodes(DevOptions wish, IReadOnlyList<string> seeds, int first, int count)
    {
        int[] numbers = [.. Enumerable.Range(first, count)];
        IReadOnlyList<BindAddress> bind = wish.Settings.BindAddresses;
        return DevPlanner.PlanJoin(wish, seeds, numbers, DevPorts.Wanted(numbers, wish.Settings).Free(port => ListeningPorts.IsFree(bind, port), out _));
    }

    /// <summary>
    /// Waits until the new nodes ask to join, adds them to the cluster, and shows the progress of rebalancing.
    /// </summary>
    internal async Task LetIn(CancellationToken cancelled)
    {
        string[] addresses = [.. Plans.Select(static plan => $"{plan.PeerAddress}")];
        using NodeConnection member = NodeConnection.Open($"{_member}", _access);
        await StartupWait.Until(
            () => Task.FromResult(addresses.All(Candidates(member).Contains)),
            () => Screen.Console.WriteLine($"The cluster has not heard from {string.Join(", ", addresses)} after "
                + $"{StartupWait.NoticeAfter.TotalSeconds} s; still waiting. If the cluster has a cluster secret, "
                + $"press Ctrl-C and pass the same secret here. The log is {Plans[0].LogFile}"),
            TimeProvider.System, cancelled);
        await new ClusterChange(member, cancelled).Run(["JOIN", .. addresses]);
    }

    /// <summary>Reads a setting from a cluster member with CONFIG GET.</summary>
    private static string Ask(HostAndPort member, NodeAccess access, Setting setting)
    {
        using NodeConnection node = NodeConnection.Open($"{member}", access);
        return node.Call("CONFIG", "GET", setting.Name)[setting.Name]?.Text ?? "";
    }

    private static HashSet<string> Candidates(NodeConnection member)
    {
        RespValue status = member.Call("TORC.CLUSTER", "STATUS");
        return [.. status["candidates"]!.Items.Select(static candidate => candidate.Text)];
    }
}
