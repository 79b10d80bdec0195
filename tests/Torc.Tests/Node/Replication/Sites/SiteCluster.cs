using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Network;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Sites;

/// <summary>
/// A cluster whose messages take time only between sites (data centers). Nodes are assigned to sites round-robin, and a
/// layout such as "2+2+1" gives the number of replicas in each site.
/// </summary>
internal sealed class SiteCluster
{
    private const int TickMs = 20, ReplyMsMax = 5_000;

    private readonly SiteDistances _distances;
    private readonly TestHost _host = new();
    private int _changesRequested;

    public SiteCluster(string layout, int nodes, int shards, bool isDurable = false)
    {
        List<DataCenterReplicas> replicas =
            [.. layout.Split('+').Select(static (count, site) => new DataCenterReplicas($"dc{site}", count[0] - '0'))];
        _distances = new SiteDistances(replicas.Count, 80_000, 120_000, 160_000);
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = isDurable ? StorageMode.Log : StorageMode.Memory,
            Durability = Durability.Always,
            LargeRows = new LargeCollections(1_000),
        };
        Loop = new LoopCluster(
            nodes, shards: shards, nodeHost: _host, dataCenters: replicas.Count, storage: storage,
            factor: ReplicationFactor.Of(replicas.Where(static site => site.Replicas > 0), out _))
        {
            Distances = _distances,
        };
        Nodes = [.. Enumerable.Range(0, nodes).Select(index => Loop[index])];
        // Commits can take an extra round trip for UpdateLifetimeMs after startup, so skip that period.
        Loop.Elapse(int.CreateChecked(Loop.Options.UpdateLifetimeMs));
    }

    public LoopCluster Loop { get; }

    public LoopNode[] Nodes { get; }

    public int SiteOf(LoopNode node) => node.Index % _distances.Count;

    /// <summary>
    /// Runs a pipeline. Returns its replies, and its latency in round trips to the nearest reachable site.
    /// </summary>
    public (string Replies, double RoundTrips) Call(LoopNode node, params string[] commands)
    {
        node.SendPipelined(commands);
        int elapsedMs = AwaitReplies(node);
        long oneWayMicros = Nodes
            .Where(other => SiteOf(other) != SiteOf(node) && Loop.AreLinked(node.Index, other.Index))
            .Min(other => _distances.OneWayMicros(node.Index, other.Index));
        return (node.TakeOutput(), elapsedMs * 1_000.0 / (2 * oneWayMicros));
    }

    /// <summary>Lets time pass until all commands are answered, and returns the elapsed milliseconds.</summary>
    public int AwaitReplies(params LoopNode[] nodes)
    {
        Loop.Run();
        int elapsedMs = 0;
        for (; !nodes.All(static node => node.IsIdle); elapsedMs += TickMs)
        {
            elapsedMs.ShouldBeLessThan(ReplyMsMax);
            RequestChanges(nodes[0]);
            Loop.Elapse(TickMs);
        }
        return elapsedMs;
    }

    private void RequestChanges(LoopNode node)
    {
        while (_changesRequested < _host.RequestedChanges.Count)
        {
            var request = new ClusterRequest(_changesRequested + 1, _host.RequestedChanges[_changesRequested++]);
            node.ControlTurn((control, outbox) => control.Submit(request, Loop.Now, outbox));
        }
    }
}
