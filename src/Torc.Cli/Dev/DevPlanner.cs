using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>
/// Lays out a development cluster, giving each node its own ports, directory and rack. Nodes are assigned to data
/// centers round-robin. Unless the user specifies the replication factor, its default is multiplied by the number of
/// data centers.
/// </summary>
internal static class DevPlanner
{
    /// <summary>Plans a cluster's founding nodes, and any nodes that joined it in earlier runs.</summary>
    /// <param name="dev">
    /// The user's options, which every node gets, except for per-node values such as ports and directories.
    /// </param>
    /// <param name="data">The state left by earlier runs.</param>
    /// <param name="nodes">Numbers of the nodes to start.</param>
    /// <param name="ports">The ports assigned to those nodes.</param>
    internal static IReadOnlyList<DevNodePlan> Plan(DevOptions dev, DevData data, IReadOnlyList<int> nodes, DevPorts ports)
    {
        CheckDataCenters(dev, nodes.Count);
        string firstNodes = data.FirstNodes.Length > 0 ? data.FirstNodes : string.Join(',', nodes.Select((_, index) => PeerAddress(dev, ports, index)));
        return [.. nodes.Select((node, index) => Make(
            dev, node, ports, index, nodes.Count,
            data.JoinedLater.Contains(node) ? null : (SettingTable.FirstNodes, firstNodes)))];
    }

    /// <summary>Plans nodes that will join a running cluster.</summary>
    /// <param name="dev">The user's options.</param>
    /// <param name="seeds">The peer addresses of the cluster's members.</param>
    /// <param name="nodes">Numbers of the nodes to start.</param>
    /// <param name="ports">The ports assigned to those nodes.</param>
    internal static IReadOnlyList<DevNodePlan> PlanJoin(DevOptions dev, IReadOnlyList<string> seeds, IReadOnlyList<int> nodes, DevPorts ports) =>
        [.. nodes.Select((node, index) => Make(dev, node, ports, index, seeds.Count + nodes.Count, (SettingTable.Seeds, string.Join(',', seeds))))];

    private static DevNodePlan Make(DevOptions dev, int node, DevPorts ports, int index, int nodes, (Setting Setting, string Addresses)? discovery)
    {
        string directory = DevData.DirectoryOf(dev.Root, node);
        var options = new SortedDictionary<string, string>(dev.ExplicitSettings.ToDictionary(), StringComparer.Ordinal)
        {
            [SettingTable.Data.Name] = directory,
            [SettingTable.Advertise.Name] = dev.Host,
        };
        foreach (Setting<int> kind in ports.PortSettings)
            options[kind.Name] = Text($"{ports[kind, index]}");
        // Disable the node's automatically derived Redis Cluster port if it collides with an assigned port.
        if (dev.Settings.Get(SettingTable.ClusterPort) < 0 && ports.All.Contains(SettingValues.AutomaticClusterPort(ports[SettingTable.Port, index])))
            options[SettingTable.ClusterPort.Name] = "off";
        if (node > 0 && dev.Settings.Get(UnixSocketSettings.File) is { Length: > 0 } socket)
            options[UnixSocketSettings.File.Name] = Text($"{socket}.{node}");
        if (discovery is { } peers)
            options[peers.Setting.Name] = peers.Addresses;
        options.TryAdd(SettingTable.Rack.Name, Text($"rack{node + 1}"));
        if (dev.DataCenters > 1)
            AddDataCenter(options, dev, node);
        AddResourceLimits(options, dev, nodes);
        var arguments = new List<string>();
        if (dev.ConfigFile is not null)
            arguments.AddRange(["--config", dev.ConfigFile]);
        foreach ((string name, string value) in options)
            arguments.Add($"--{name}={value}");
        return new DevNodePlan(
            node, dev.Address(ports[SettingTable.Port, index]), PeerAddress(dev, ports, index),
            dev.Address(ports[SettingTable.HttpPort, index]), directory, arguments)
        {
            SqlPort = ports.PortSettings.Contains(SqlSettings.Port) ? ports[SqlSettings.Port, index] : 0,
            HasPassword = dev.Settings.Get(SettingTable.RequirePass).Length > 0,
            TlsOptions = dev.Tls.IsEnabled ? " " + dev.Tls.CommandLine : "",
        };
    }

    private static HostAndPort PeerAddress(DevOptions dev, DevPorts ports, int index) => dev.Address(ports[SettingTable.PeerPort, index]);

    private static void AddDataCenter(SortedDictionary<string, string> options, DevOptions dev, int node)
    {
        options[SettingTable.DataCenter.Name] = Text($"dc{node % dev.DataCenters + 1}");
        if (dev.Settings.IsDefault(SettingTable.ReplicationFactor))
            options[SettingTable.ReplicationFactor.Name] = Text($"{Math.Min(
                dev.Settings.Get(SettingTable.ReplicationFactor).Total * dev.DataCenters, ReplicaSet.ReplicasMax)}");
    }

    private static void CheckDataCenters(DevOptions dev, int nodes)
    {
        int dataCenters = dev.DataCenters;
        if (dataCenters < 1 || dataCenters > nodes)
            throw new SettingException(
                $"--data-centers must be from 1 to {nodes}, the number of nodes, not {dataCenters}.");
        if (dataCenters > 1 && dev.ExplicitSettings.ContainsKey(SettingTable.DataCenter.Name))
            throw new SettingException(
                $"--data-centers and {SettingTable.DataCenter.Name} cannot be used together, because both set a "
                    + "node's data center.");
        string[] names = dataCenters == 1
            ? [dev.Settings.Get(SettingTable.DataCenter)]
            : [.. Enumerable.Range(1, dataCenters).Select(static number => Text($"dc{number}"))];
        foreach (DataCenterReplicas center in dev.Settings.Get(SettingTable.ReplicationFactor).ByDataCenter)
        {
            if (!names.Contains(center.DataCenter))
                throw new SettingException(
                    $"{SettingTable.ReplicationFactor.Name} lists data center {center.DataCenter}, which would have no "
                        + $"nodes. Choose from {string.Join(", ", names)}, or use --data-centers.");
        }
    }

    /// <summary>
    /// Divides this machine's CPUs and memory among the nodes, and uses small log segments so that they are quick to
    /// create. Explicit settings take precedence.
    /// </summary>
    private static void AddResourceLimits(SortedDictionary<string, string> options, DevOptions dev, int nodes)
    {
        const string segmentBytes = "16mb";
        SettingValues settings = dev.Settings;
        // A data directory gets at least one shard for each event loop.
        int loops = Math.Min(ThreadCounts.EventLoops(0, dev.Cpus / nodes), SettingTable.EventLoopsMax);
        if (settings.IsDefault(SettingTable.EventLoops))
            options[SettingTable.EventLoops.Name] = Text($"{loops}");
        if (settings.IsDefault(SettingTable.SegmentBytes))
            options[SettingTable.SegmentBytes.Name] = segmentBytes;
        if (settings.IsDefault(SettingTable.ResidentBytesMax))
            options[SettingTable.ResidentBytesMax.Name] = Text($"{ProcessLimits.MemoryBytes / 2 / nodes}");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
