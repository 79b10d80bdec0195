using Spectre.Console;
using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Protocols.Resp;
using Torc.Services.Health;

namespace Torc.Cli.Dev;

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
    internal static async Task<DevJoin?> Find(DevOptions options, CancellationToken cancelled)
    {
        NodeAccess access = options.AccessWithPassword;
        int http = options.Settings.Get(SettingTable.HttpPort);
        HostAndPort[] endpoints = [.. Enumerable.Range(http, DevOptions.NodesMax).Select(options.Address)];
        HostAndPort endpoint = Array.Find(endpoints, endpoint => NodePorts.FindRedisAddress(endpoint, access) is not null);
        if (endpoint == default)
            throw new SettingException(
                $"no development cluster is running: no node answers at {endpoints[0]} or the following ports. Start one "
                    + $"with '{SelfInvocation.ShellCommand} dev', or pass the same --http-port, --port, --peer-port, --data "
                    + "and --tls as the running cluster.");
        if (await NodeClient.Get($"{endpoint}", access, "/v1/status", StatusJson.Default.ClusterStatus, cancelled) is not { } answer)
            return null;
        // An "incomplete" node is running, but some of its replicas are still catching up.
        NodeStatus[] up = [.. answer.Value.Nodes.Where(static node => node.State is "up" or "incomplete")];
        HostAndPort member = NodePorts.FindRedisAddress(endpoint, access)
            ?? throw new IOException($"the node at {endpoint} no longer responds");
        // Put the new node's data next to the other nodes' data, even if the cluster was started from another
        // directory.
        if (options.Settings.IsDefault(SettingTable.Data)
            && Path.GetDirectoryName(ReadSetting(member, access, SettingTable.Data)) is { Length: > 0 } root
            && Directory.Exists(root))
            options = options with { Root = root };
        int first = Math.Max(DevData.Read(options.Root).NextNodeNumber, answer.Value.Nodes.Max(static node => node.Id) + 1);
        IReadOnlyList<DevNodePlan> plans = PlanNodes(options, [.. up.Select(static node => node.PeerAddress)], first, options.Nodes ?? 1);
        return new DevJoin(member, access, options.Settings.IsDefault(SettingTable.ClusterName)
            ? DevClusterName.Add(plans, ReadSetting(member, access, SettingTable.ClusterName))
            : plans);
    }

    /// <summary>Plans <paramref name="count"/> nodes on free ports, numbered from <paramref name="first"/>.</summary>
    internal static IReadOnlyList<DevNodePlan> PlanNodes(DevOptions options, IReadOnlyList<string> seeds, int first, int count)
    {
        int[] numbers = [.. Enumerable.Range(first, count)];
        IReadOnlyList<BindAddress> bind = options.Settings.BindAddresses;
        return DevPlanner.PlanJoin(options, seeds, numbers, DevPorts.Requested(numbers, options.Settings)
            .WithFreePorts(port => PortProbe.Local.IsFree(bind, port), out _));
    }

    /// <summary>
    /// Waits until the new nodes ask to join, adds them to the cluster, and shows the progress of rebalancing.
    /// </summary>
    internal async Task Join(CancellationToken cancelled)
    {
        string[] addresses = [.. Plans.Select(static plan => $"{plan.PeerAddress}")];
        using NodeConnection member = NodeConnection.Open($"{_member}", _access);
        await StartupWait.Until(
            () => Task.FromResult(addresses.All(NodesAskingToJoin(member).Contains)),
            () => Screen.Console.WriteLine($"The cluster has not heard from {string.Join(", ", addresses)} after "
                + $"{StartupWait.NoticeAfter.TotalSeconds} s; still waiting. If the cluster has a cluster secret, "
                + $"press Ctrl-C and pass the same secret here. The log is {Plans[0].LogFile}"),
            TimeProvider.System, cancelled);
        await new ClusterChange(member, cancelled).Run(["JOIN", .. addresses]);
    }

    /// <summary>Reads a setting from a cluster member with CONFIG GET.</summary>
    private static string ReadSetting(HostAndPort member, NodeAccess access, Setting setting)
    {
        using NodeConnection node = NodeConnection.Open($"{member}", access);
        return node.Call("CONFIG", "GET", setting.CompatibleName)[setting.CompatibleName]?.Text ?? "";
    }

    private static HashSet<string> NodesAskingToJoin(NodeConnection member)
    {
        RespValue status = member.Call("TORC.CLUSTER", "STATUS");
        return [.. status["candidates"]!.Items.Select(static candidate => candidate.Text)];
    }
}
