using Torc.Server.Cli.Client;
using Torc.Server.Cli.Terminal;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Sockets;

namespace Torc.Server.Cli.Dev;

/// <summary>
/// Decides which nodes <c>torc dev</c> starts, and on which ports. Before any node starts, it checks the data of
/// earlier runs, which ports are free, and whether another cluster is using them.
/// </summary>
internal static class DevStart
{
    /// <param name="wish">The user's options.</param>
    /// <param name="notes">Messages for the user about ports that had to be changed.</param>
    internal static IReadOnlyList<DevNodePlan> Plan(DevOptions wish, out IReadOnlyList<string> notes)
    {
        bool hasData = wish.Settings.Get(SettingTable.Storage) == StorageChoice.Log;
        DevData data = hasData ? DevData.Read(wish.Root) : new DevData(wish.Root, "", [], [], 0);
        IReadOnlyList<int> nodes = NodesOf(wish.Nodes, data);
        DevPorts wanted = DevPorts.Wanted(nodes, wish.Settings);
        Func<int, bool> isFree = FreePorts(wish);
        RefuseOtherCluster(wish, wanted.All.Where(port => !isFree(port)));
        return DevPlanner.Plan(wish, data, nodes, wanted.Free(isFree, out notes));
    }

    /// <summary>
    /// Returns the node numbers to start: the members of the existing cluster, or else the requested number of new
    /// nodes.
    /// </summary>
    internal static IReadOnlyList<int> NodesOf(int? asked, DevData data)
    {
        if (asked is < 1 or > DevOptions.NodesMax)
            throw new SettingException($"--nodes must be from 1 to {DevOptions.NodesMax}, not {asked}.");
        if (data.Members.Count == 0)
            return [.. Enumerable.Range(0, asked ?? DevOptions.NodesDefault)];
        // A founding node is started even if its directory was deleted. It comes up empty and catches up from the
        // others.
        int made = data.FirstNodes.Length == 0 ? 0 : data.FirstNodes.Split(',').Length;
        int[] first = [.. Enumerable.Range(0, made).Except(data.Left)];
        int[] all = [.. first.Union(data.Members).Order()];
        if (asked is { } count && count != all.Length && count != first.Length)
            throw new SettingException(
                $"--nodes is {count}, but {data.Root} has a cluster of {all.Length}. Omit --nodes to start that "
                    + "cluster, add nodes with 'torc dev --join' while it runs, or use another --data.");
        return asked == first.Length ? first : all;
    }

    private static Func<int, bool> FreePorts(DevOptions wish)
    {
        IReadOnlyList<BindAddress> bind = wish.Settings.BindAddresses;
        var known = new Dictionary<int, bool>();
        return port =>
            known.TryGetValue(port, out bool isFree) ? isFree : known[port] = ListeningPorts.IsFree(bind, port);
    }

    private static void RefuseOtherCluster(DevOptions wish, IEnumerable<int> taken)
    {
        foreach (int port in taken)
        {
            if (!NodePorts.IsNode(wish.Address(port)))
                continue;
            string torc = SelfInvocation.Typed;
            throw new SettingException(
                $"a Torc node answers at {wish.Address(port)}: a cluster is already running on these ports. Use it "
                    + $"('{torc} cli --node {wish.Address(port)}'), add a node to it ('{torc} dev --join'), stop it, "
                + "or start a second cluster: "
                + $"'{torc} dev --port 7000 --peer-port 7100 --http-port 7200 --data ./other-data'.");
        }
    }
}
