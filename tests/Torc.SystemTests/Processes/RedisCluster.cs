using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Processes;

/// <summary>A Redis Cluster of three masters with a replica each: what Torc is compared with as a cluster.</summary>
internal sealed class RedisCluster : IDisposable
{
    private const int Masters = 3;

    // First slot, last slot, master, replica.
    private const int FieldsOfReplicated = 4;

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
            // A replica is listed as soon as it has data of its master, and some clients take a cluster without replicas for another kind.
            WaitUntilAllKnow("the replicas", static client => client.Call("CLUSTER", "SLOTS").Items.Count(static slots => slots.Items.Count == FieldsOfReplicated) == Masters);
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    internal IEnumerable<int> Ports => _nodes.Select(static node => node.Port);

    private IEnumerable<string> Addresses => Ports.Select(AddressOf);

    /// <summary>Takes a fourth master in and gives it its share of the slots.</summary>
    internal RedisServer Join()
    {
        string member = AddressOf(_nodes[0].Port);
        RedisServer joiner = StartNode();
        Manage("add-node", AddressOf(joiner.Port), member);
        WaitUntilAllKnow("the new master", client => client.Text("CLUSTER", "NODES")!.Contains(AddressOf(joiner.Port), StringComparison.Ordinal));
        Manage("rebalance", member, "--cluster-use-empty-masters");
        return joiner;
    }

    /// <summary>kill -9 of a master; its replica takes over by itself.</summary>
    internal void KillMaster() => _nodes[1].Kill();

    public void Dispose()
    {
        foreach (RedisServer node in _nodes)
            node.Dispose();
    }

    private static string AddressOf(int port) => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{port}");

    private static void Manage(string command, params string[] arguments) => Tool.Run("redis-cli", ["--cluster", command, .. arguments]).ShouldSucceed();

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

    /// <summary>Each node learns what the others know by gossip.</summary>
    private void WaitUntilAllKnow(string what, Func<RespClient, bool> isKnown) => Wait.Until($"every node of a Redis Cluster to know {what}", () => _nodes.TrueForAll(node =>
    {
        using RespClient client = node.Connect();
        return isKnown(client) && client.Text("CLUSTER", "INFO")!.Contains("cluster_state:ok", StringComparison.Ordinal);
    }));
}
