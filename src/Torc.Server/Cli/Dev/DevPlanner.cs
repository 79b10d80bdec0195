using System.Globalization;
using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Cli.Dev;

/// <summary>
/// Lays out a development cluster, giving each node its own ports, directory and rack. Nodes are assigned to data
/// centers round-robin. Unless the user specifies the replication factor, its default is multiplied by the number of
/// data centers.
/// </summary>
internal static class DevPlanner
{
    /// <summary>Plans a cluster's founding nodes, and any nodes that joined it in earlier runs.</summary>
    /// <param name="wish">
    /// The user's options, which every node gets, except for per-node values such as ports and directories.
    /// </param>
    /// <param name="data">The state left by earlier runs.</param>
    /// <param name="nodes">Numbers of the nodes to start.</param>
    /// <param name="ports">The ports assigned to those nodes.</param>
    internal static IReadOnlyList<DevNodePlan> Plan(DevOptions wish, DevData data, IReadOnlyList<int> nodes, DevPorts ports)
    {
        CheckDataCentres(wish, nodes.Count);
        string firstNodes = data.FirstNodes.Length > 0 ? data.FirstNodes : string.Join(',', nodes.Select((_, place) => PeerAddress(wish, ports, place)));
        return [.. nodes.Select((node, place) => Make(
            wish, node, ports, place, nodes.Count,
            data.Joined.Contains(node) ? null : (SettingTable.FirstNodes, firstNodes)))];
    }

    /// <summary>Plans nodes that will join a running cluster.</summary>
    /// <param name="wish">The user's options.</param>
    /// <param name="seeds">The peer addresses of the cluster's members.</param>
    /// <param name="nodes">Numbers of the nodes to start.</param>
    /// <param name="ports">The ports assigned to those nodes.</param>
    internal static IReadOnlyList<DevNodePlan> PlanJoin(DevOptions wish, IReadOnlyList<string> seeds, IReadOnlyList<int> nodes, DevPorts ports) =>
        [.. nodes.Select((node, place) => Make(wish, node, ports, place, seeds.Count + nodes.Count, (SettingTable.Seeds, string.Join(',', seeds))))];

    private static DevNodePlan Make(DevOptions wish, int node, DevPorts ports, int place, int nodes, (Setting Setting, string Addresses)? others)
    {
        string directory = DevData.DirectoryOf(wish.Root, node);
        var options = new SortedDictionary<string, string>(wish.Given.ToDictionary(), StringComparer.Ordinal)
        {
            [SettingTable.Data.Name] = directory,
            [SettingTable.Advertise.Name] = wish.Host,
        };
        foreach (Setting<int> kind in ports.Kinds)
            options[kind.Name] = Text($"{ports[kind, place]}");
        // Disable the node's automatically derived Redis Cluster port if it collides with an assigned port.
        if (wish.Settings.Get(SettingTable.ClusterPort) < 0 && ports.All.Contains(SettingValues.AutomaticClusterPort(ports[SettingTable.Port, place])))
            options[SettingTable.ClusterPort.Name] = "off";
        if (node > 0 && wish.Settings.Get(UnixSocketSettings.File) is { Length: > 0 } socket)
            options[UnixSocketSettings.File.Name] = Text($"{socket}.{node}");
        if (others is { } told)
            options[told.Setting.Name] = told.Addresses;
        options.TryAdd(SettingTable.Rack.Name, Text($"rack{node + 1}"));
        if (wish.DataCentres > 1)
            AddDataCentre(options, wish, node);
        AddShare(options, wish, nodes);
        var arguments = new List<string>();
        if (wish.ConfigFile is not null)
            arguments.AddRange(["--config", wish.ConfigFile]);
        foreach ((string name, string value) in options)
            arguments.Add($"--{name}={value}");
        return new DevNodePlan(
            node, wish.Address(ports[SettingTable.Port, place]), PeerAddress(wish, ports, place),
            wish.Address(ports[SettingTable.HttpPort, place]), directory, arguments)
        {
            SqlPort = ports.Kinds.Contains(SqlSettings.Port) ? ports[SqlSettings.Port, place] : 0,
            HasPassword = wish.Settings.Get(SettingTable.RequirePass).Length > 0,
            TlsOptions = wish.Tls.IsAsked ? " " + wish.Tls.Typed : "",
        };
    }

    private static HostAndPort PeerAddress(DevOptions wish, DevPorts ports, int place) => wish.Address(ports[SettingTable.PeerPort, place]);

    private static void AddDataCentre(SortedDictionary<string, string> options, DevOptions wish, int node)
    {
        options[SettingTable.DataCentre.Name] = Text($"dc{node % wish.DataCentres + 1}");
        if (wish.Settings.IsDefault(SettingTable.ReplicationFactor))
            options[SettingTable.ReplicationFactor.Name] = Text($"{Math.Min(
                wish.Settings.Get(SettingTable.ReplicationFactor).Total * wish.DataCentres, ReplicaSet.ReplicasMax)}");
    }

    private static void CheckDataCentres(DevOptions wish, int nodes)
    {
        int dataCentres = wish.DataCentres;
        if (dataCentres < 1 || dataCentres > nodes)
            throw new SettingException($"--dcs must be from 1 to {nodes}, the number of nodes, not {dataCentres}.");
        if (dataCentres > 1 && wish.Given.ContainsKey(SettingTable.DataCentre.Name))
            throw new SettingException(
                $"--dcs and {SettingTable.DataCentre.Name} cannot be used together, because both set a "
                    + "node's data center.");
        string[] made = dataCentres == 1
            ? [wish.Settings.Get(SettingTable.DataCentre)]
            : [.. Enumerable.Range(1, dataCentres).Select(static number => Text($"dc{number}"))];
        foreach (DataCentreReplicas centre in wish.Settings.Get(SettingTable.ReplicationFactor).ByDataCentre)
        {
            if (!made.Contains(centre.DataCentre))
                throw new SettingException(
                    $"{SettingTable.ReplicationFactor.Name} lists data center {centre.DataCentre}, which would have no "
                        + $"nodes. Choose from {string.Join(", ", made)}, or use --dcs.");
        }
    }

    /// <summary>
    /// Divides this machine's CPUs and memory among the nodes, and uses small log segments so that they are quick to
    /// create. Explicit settings take precedence.
    /// </summary>
    private static void AddShare(SortedDictionary<string, string> options, DevOptions wish, int nodes)
    {
        const string segmentBytes = "16mb";
        SettingValues settings = wish.Settings;
        // A data directory gets at least one shard for each event loop.
        int loops = Math.Min(ThreadCounts.EventLoops(0, wish.Cpus / nodes), SettingTable.EventLoopsMax);
        if (settings.IsDefault(SettingTable.EventLoops))
            options[SettingTable.EventLoops.Name] = Text($"{loops}");
        if (settings.IsDefault(SettingTable.SegmentBytes))
            options[SettingTable.SegmentBytes.Name] = segmentBytes;
        if (settings.IsDefault(SettingTable.ResidentBytesMax))
            options[SettingTable.ResidentBytesMax.Name] = Text($"{ProcessLimits.MemoryBytes / 2 / nodes}");
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
