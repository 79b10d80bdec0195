using System.Globalization;
using Torc.Platform.Settings;

namespace Torc.Cli.Dev;

/// <summary>
/// The ports of a development cluster. Node i uses each base port plus i. If a port is in use, that node and the later
/// ones move to the next free ports. Ports of one kind must stay in ascending order, because node IDs are assigned in
/// the order of the peer ports.
/// </summary>
internal sealed class DevPorts
{
    private const int PortMax = 65535;

    private readonly Dictionary<string, int[]> _ports;

    private DevPorts(Setting<int>[] kinds, Dictionary<string, int[]> ports)
    {
        PortSettings = kinds;
        _ports = ports;
    }

    /// <summary>
    /// The port settings that are passed to each node. The Redis Cluster port is included only if the user set it;
    /// otherwise each node derives it from its Redis port.
    /// </summary>
    internal Setting<int>[] PortSettings { get; }

    /// <summary>A port of the node at this index in the list of nodes to start.</summary>
    internal int this[Setting<int> kind, int index] => _ports[kind.Name][index];

    internal IEnumerable<int> All => _ports.Values.SelectMany(static ports => ports);

    /// <summary>Computes the ports that the settings request, and throws if any of them overlap.</summary>
    /// <param name="nodes">The node numbers, in ascending order.</param>
    /// <param name="settings">The settings, which contain the ports of node 0.</param>
    internal static DevPorts Requested(IReadOnlyList<int> nodes, SettingValues settings)
    {
        var owners = new Dictionary<int, string>();
        Setting<int>[] kinds = [.. SettingTable.Ports.Where(kind => settings.Get(kind) > 0)];
        foreach (Setting<int> kind in kinds)
        {
            foreach (int node in nodes)
            {
                int port = settings.Get(kind) + node;
                if (port > PortMax)
                    throw new SettingException(
                        $"{kind.Name}: node {node} would need port {port}, but the highest port is {PortMax}. "
                            + "Use a lower port.");
                if (!owners.TryAdd(port, string.Create(CultureInfo.InvariantCulture, $"{kind.Name} of node {node}")))
                    throw new SettingException(
                        $"{kind.Name}: node {node} would use {port}, which is the {owners[port]}. "
                        + $"Keep the ports {nodes[^1] + 1} or more apart.");
            }
        }
        Dictionary<string, int[]> ports = kinds.ToDictionary(
            static kind => kind.Name,
            kind => nodes.Select(node => settings.Get(kind) + node).ToArray(),
            StringComparer.Ordinal);
        if (!settings.IsDefault(SqlSettings.Port))
            return new DevPorts(kinds, ports);

        // The user did not choose the SQL port, so move it if it collides with another port.
        ports[SqlSettings.Port.Name] = AssignAscending([.. nodes.Select(static node => SqlSettings.DevPort + node)], port => !owners.ContainsKey(port))!;
        return new DevPorts([.. kinds, SqlSettings.Port], ports);
    }

    /// <summary>
    /// Returns a copy in which ports that are in use are replaced by free ones. <paramref name="changes"/> describes
    /// the replacements for the user.
    /// </summary>
    internal DevPorts WithFreePorts(Func<int, bool> isFree, out IReadOnlyList<string> changes)
    {
        var notices = new List<string>();
        var chosen = new Dictionary<string, int[]>(StringComparer.Ordinal);
        foreach (Setting<int> kind in PortSettings)
        {
            int[] wanted = _ports[kind.Name];
            HashSet<int> others =
            [
                .. _ports.Where(pair => pair.Key != kind.Name).SelectMany(static pair => pair.Value),
                .. chosen.Values.SelectMany(static ports => ports)
            ];
            int[] found = AssignAscending(wanted, port => !others.Contains(port) && isFree(port))
                ?? throw new SettingException(
                    $"{kind.Name}: there are not {wanted.Length} free ports starting at {wanted[0]}. "
                        + $"Use a lower {kind.Option}.");
            chosen[kind.Name] = found;
            if (!found.SequenceEqual(wanted))
                notices.Add(DescribeChange(kind, [.. wanted.Where(port => !isFree(port))], found));
        }
        changes = notices;
        return new DevPorts(PortSettings, chosen);
    }

    private static string DescribeChange(Setting<int> kind, int[] taken, int[] found) =>
        $"{kind.Name}: {string.Join(", ", taken)} {(taken.Length == 1 ? "is" : "are")} taken by another program, so "
            + $"the nodes use {string.Join(", ", found)}";

    private static int[]? AssignAscending(int[] wanted, Func<int, bool> isUsable)
    {
        int[] found = new int[wanted.Length];
        int next = 0;
        for (int node = 0; node < wanted.Length; node++)
        {
            next = Math.Max(next, wanted[node]);
            while (next <= PortMax && !isUsable(next))
                next++;
            if (next > PortMax)
                return null;
            found[node] = next++;
        }
        return found;
    }
}
