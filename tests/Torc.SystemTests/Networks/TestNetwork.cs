using System.Globalization;
using Torc.SystemTests.Harness;

namespace Torc.SystemTests.Networks;

/// <summary>
/// A private network for fault injection. Each node has a network namespace, and a bridge connects them to each other
/// and to the test process. nftables rules drop traffic between nodes, but never traffic from the test. All resources
/// are named after the process ID and removed on disposal, or by the next run if the process was killed. Requires
/// <see cref="Need.Network"/>.
/// </summary>
internal sealed class TestNetwork : IDisposable
{
    private const string Prefix = "torctest";
    private const int SubnetsMax = 250;
    private const string Chain = "in";

    /// <summary>
    /// The interface group ("torc" in ASCII) of the links that this class creates. No other link is ever deleted,
    /// because link names are too short to prove who owns them.
    /// </summary>
    private const string LinkGroup = "1953460835";

    private static readonly int Pid = Environment.ProcessId;
    private static readonly string Bridge = string.Create(CultureInfo.InvariantCulture, $"tb{Pid}");
    private readonly int _nodes;

    internal TestNetwork(int nodes)
    {
        _nodes = nodes;
        RemoveLeftovers();
        try
        {
            Ip($"link add {Bridge} group {LinkGroup} type bridge");
            Ip($"addr add {Address(SubnetsMax)}/24 dev {Bridge}");
            Ip($"link set {Bridge} up");
            for (int node = 0; node < nodes; node++)
                AddHost(node);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal static string NamespaceOf(int node) => string.Create(CultureInfo.InvariantCulture, $"{Prefix}-{Pid}-{node}");

    internal static string AddressOf(int node) => Address(node + 1);

    /// <summary>Returns the reason why a test network cannot be created on this machine, or null if it can.</summary>
    internal static string? FindObstacle()
    {
        try
        {
            using var network = new TestNetwork(1);
            return null;
        }
        catch (Exception error)
        {
            return error.Message.ReplaceLineEndings(" ");
        }
    }

    /// <summary>Drops all packets from one node to another, but not in the opposite direction.</summary>
    internal void CutOneWay(int from, int to) => Nft(to, $"add rule inet faults {Chain} ip saddr {AddressOf(from)} drop");

    internal void CutBetween(IReadOnlyList<int> these, IReadOnlyList<int> those)
    {
        foreach (int one in these)
        {
            foreach (int other in those)
            {
                CutOneWay(one, other);
                CutOneWay(other, one);
            }
        }
    }

    /// <summary>Cuts a node off from all other nodes. Clients can still reach it.</summary>
    internal void Isolate(int node) => CutBetween([node], [.. Enumerable.Range(0, _nodes).Where(other => other != node)]);

    /// <summary>Drops a random percentage of all packets between nodes.</summary>
    internal void DropSome(int percent)
    {
        for (int node = 0; node < _nodes; node++)
            Nft(node, $"add rule inet faults {Chain} ip saddr != {Address(SubnetsMax)} numgen random mod 100 < {percent} drop");
    }

    internal void Heal()
    {
        for (int node = 0; node < _nodes; node++)
            Nft(node, $"flush chain inet faults {Chain}");
    }

    public void Dispose() => Remove(Pid);

    private static void AddHost(int node)
    {
        string name = NamespaceOf(node), outside = string.Create(CultureInfo.InvariantCulture, $"tv{Pid}-{node}");
        Ip($"netns add {name}");
        Ip($"link add {outside} group {LinkGroup} type veth peer name eth0 netns {name}");
        Ip($"link set {outside} master {Bridge} up");
        Ip($"-n {name} addr add {AddressOf(node)}/24 dev eth0");
        Ip($"-n {name} link set eth0 up");
        Ip($"-n {name} link set lo up");
        Nft(node, "add table inet faults");
        Nft(node, $"add chain inet faults {Chain} {{ type filter hook input priority 0 ; }}");
    }

    private static string Address(int host) => string.Create(CultureInfo.InvariantCulture, $"10.213.{Pid % SubnetsMax}.{host}");

    private static void RemoveLeftovers()
    {
        IEnumerable<string> ofNamespaces = Namespaces().Select(static name => name.Split('-'))
            .Where(static parts => parts.Length == 3).Select(static parts => parts[1]);
        IEnumerable<string> ofLinks = Links().Select(static name => name[2..].Split('-')[0]);
        int[] ownerPids = [.. ofNamespaces.Concat(ofLinks)
            .Select(static text => int.TryParse(text, CultureInfo.InvariantCulture, out int ownerPid) ? ownerPid : 0)
            .Where(static ownerPid => ownerPid > 0).Distinct()];
        foreach (int ownerPid in ownerPids)
        {
            if (ownerPid == Pid || !Directory.Exists($"/proc/{ownerPid}"))
                Remove(ownerPid);
        }
    }

    private static void Remove(int ownerPid)
    {
        string own = string.Create(CultureInfo.InvariantCulture, $"{Prefix}-{ownerPid}-");

        // Delete the links explicitly, because a connection that is still closing keeps its namespace and the
        // namespace's links alive.
        string links = string.Create(CultureInfo.InvariantCulture, $"tv{ownerPid}-");
        string bridge = string.Create(CultureInfo.InvariantCulture, $"tb{ownerPid}");
        foreach (string name in Links().Where(one => one == bridge || one.StartsWith(links, StringComparison.Ordinal)))
            Tool.Run("ip", "link", "del", name);
        foreach (string name in Namespaces().Where(name => name.StartsWith(own, StringComparison.Ordinal)))
            Tool.Run("ip", "netns", "del", name);
    }

    /// <summary>Lists the links that this class has created, in any process.</summary>
    private static string[] Links() =>
    [
        // A line looks like "7: tv123-0@if2: <BROADCAST,UP> mtu 1500 group 1953460835".
        .. Tool.Run("ip", "-oneline", "link", "show").Output.Split('\n')
            .Where(static line => line.Contains($" group {LinkGroup}", StringComparison.Ordinal))
            .Select(static line => line.Split(':', '@')[1].Trim()),
    ];

    private static IEnumerable<string> Namespaces() =>
        Tool.Run("ip", "netns", "list").Output.Split('\n').Select(static line => line.Split(' ')[0])
            .Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal)).ToArray();

    private static void Ip(string arguments) => Tool.Run("ip", arguments.Split(' ')).ShouldSucceed();

    private static void Nft(int node, string arguments) =>
        Tool.Run("ip", ["netns", "exec", NamespaceOf(node), "nft", .. arguments.Split(' ')]).ShouldSucceed();
}
