using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>A real Redis Cluster of three masters with one replica each, used as a reference for Torc.</summary>
internal sealed class RedisCluster : IDisposable
{
    private const int Masters = 3;

    // The length of a CLUSTER SLOTS entry that has a replica: first slot, last slot, master and replica.
    private const int SlotEntryLength = 4;

    // Long enough for a busy machine, and short enough that a test can wait for a replica to take over.
    private const int NodeTimeoutMs = 2_000;
    private readonly List<RedisServer> _nodes = [];
    private readonly RedisBuild _build;
    private readonly string[] _options;

    internal RedisCluster(RedisBuild build = RedisBuild.Debian, params string[] options)
    {
        _build = build;
        _options = options;
        try
        {
            for (int node = 0; node < 2 * Masters; node++)
                StartNode();
            Manage("create", [.. Addresses, "--cluster-replicas", "1", "--cluster-yes"]);
            // Wait for the replicas, because they are listed only after they have received data, and some clients treat
            // a cluster without replicas differently.
            WaitUntilAllKnow("the replicas", static client => client.Call("CLUSTER", "SLOTS").Items
                .Count(static slots => slots.Items.Count == SlotEntryLength) == Masters);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal IEnumerable<int> Ports => _nodes.Select(static node => node.Port);

    private IEnumerable<string> Addresses => Ports.Select(AddressOf);

    /// <summary>Adds a fourth master, and rebalances the slots.</summary>
    internal RedisServer Join()
    {
        string member = AddressOf(_nodes[0].Port);
        RedisServer joiner = StartNode();
        Manage("add-node", AddressOf(joiner.Port), member);
        WaitUntilAllKnow("the new master",
            client => client.Text("CLUSTER", "NODES")!.Contains(AddressOf(joiner.Port), StringComparison.Ordinal));
        Manage("rebalance", member, "--cluster-use-empty-masters");
        return joiner;
    }

    /// <summary>Kills (SIGKILL) a master. Its replica takes over automatically.</summary>
    internal void KillMaster() => _nodes[1].Kill();

    public void Dispose()
    {
        foreach (RedisServer node in _nodes)
            node.Dispose();
    }

    private static string AddressOf(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private static void Manage(string command, params string[] arguments) =>
        Tool.Run("redis-cli", ["--cluster", command, .. arguments]).ShouldSucceed();

    private RedisServer StartNode()
    {
        var node = new RedisServer(_build,
        [
            "--cluster-enabled", "yes", "--cluster-port", $"{FreePorts.Take()}",
            "--cluster-node-timeout", $"{NodeTimeoutMs}", .. _options,
        ]);
        _nodes.Add(node);
        node.Connect().Dispose();
        return node;
    }

    /// <summary>Waits until gossip has spread a change to every node.</summary>
    private void WaitUntilAllKnow(string what, Func<RespClient, bool> isKnown) => Wait.Until(
        $"every node of a Redis Cluster to know {what}", () => _nodes.TrueForAll(node =>
    {
        using RespClient client = node.Connect();
        return isKnown(client) && client.Text("CLUSTER", "INFO")!.Contains("cluster_state:ok", StringComparison.Ordinal);
    }));
}
