using Torc.Cli.Client;
using Torc.Cli.Terminal;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;

namespace Torc.Cli.Dev;

/// <summary>
/// Decides which nodes <c>torc dev</c> starts, and on which ports. Before any node starts, it checks the data of
/// earlier runs, which ports are free, and whether another cluster is using them.
/// </summary>
internal static class DevStart
{
    /// <param name="options">The user's options.</param>
    /// <param name="notes">Messages for the user about ports that had to be changed.</param>
    internal static IReadOnlyList<DevNodePlan> Plan(DevOptions options, out IReadOnlyList<string> notes)
    {
        bool hasData = options.Settings.Get(SettingTable.Storage) == StorageChoice.Log;
        DevData data = hasData ? DevData.Read(options.Root) : new DevData(options.Root, "", [], [], 0);
        IReadOnlyList<int> nodes = NodesOf(options.Nodes, data);
        DevPorts wanted = DevPorts.Requested(nodes, options.Settings);
        Func<int, bool> isFree = FreePorts(options);
        RefuseOtherCluster(options, wanted.All.Where(port => !isFree(port)));
        return DevPlanner.Plan(options, data, nodes, wanted.WithFreePorts(isFree, out notes));
    }

    /// <summary>
    /// Returns the node numbers to start: the members of the existing cluster, or else the requested number of new
    /// nodes.
    /// </summary>
    internal static IReadOnlyList<int> NodesOf(int? requested, DevData data)
    {
        if (requested is < 1 or > DevOptions.NodesMax)
            throw new SettingException($"--nodes must be from 1 to {DevOptions.NodesMax}, not {requested}.");
        if (data.Members.Count == 0)
            return [.. Enumerable.Range(0, requested ?? DevOptions.NodesDefault)];
        // A founding node is started even if its directory was deleted. It comes up empty and catches up from the
        // others.
        int founderCount = data.FirstNodes.Length == 0 ? 0 : data.FirstNodes.Split(',').Length;
        int[] founders = [.. Enumerable.Range(0, founderCount).Except(data.DepartedFounders)];
        int[] all = [.. founders.Union(data.Members).Order()];
        if (requested is { } count && count != all.Length && count != founders.Length)
            throw new SettingException(
                $"--nodes is {count}, but {data.Root} has a cluster of {all.Length}. Omit --nodes to start that "
                    + "cluster, add nodes with 'torc dev --join' while it runs, or use another --data.");
        return requested == founders.Length ? founders : all;
    }

    private static Func<int, bool> FreePorts(DevOptions options)
    {
        IReadOnlyList<BindAddress> bind = options.Settings.BindAddresses;
        var known = new Dictionary<int, bool>();
        return port =>
            known.TryGetValue(port, out bool isFree) ? isFree : known[port] = PortProbe.Local.IsFree(bind, port);
    }

    private static void RefuseOtherCluster(DevOptions options, IEnumerable<int> taken)
    {
        foreach (int port in taken)
        {
            if (!NodePorts.IsNode(options.Address(port)))
                continue;
            string torc = SelfInvocation.ShellCommand;
            throw new SettingException(
                $"a Torc node answers at {options.Address(port)}: a cluster is already running on these ports. Use it "
                    + $"('{torc} cli --node {options.Address(port)}'), add a node to it ('{torc} dev --join'), stop it, "
                + "or start a second cluster: "
                + $"'{torc} dev --port 7000 --peer-port 7100 --http-port 7200 --data ./other-data'.");
        }
    }
}
