using System.Globalization;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Networks;

namespace Torc.SystemTests.Processes;

/// <summary>
/// A cluster of real processes, on loopback by default. Disposing it kills the nodes and deletes their data
/// directories.
/// </summary>
internal sealed class TorcCluster : IDisposable
{
    internal const int PortsPerNode = 4;

    // Small log segments fill within seconds, so that even short tests cover segment rotation and compaction.
    private const string SegmentBytes = "--segment-bytes=4mb";
    private readonly TemporaryDirectory _root = new();

    private TorcCluster(int count, Func<int, string[]> optionsOfNode, string[] options, bool inNetwork = false)
    {
        Func<int, string> hostOf = inNetwork ? TestNetwork.AddressOf : static _ => "127.0.0.1";
        int[] ports = [.. Enumerable.Range(0, count).Select(static _ => FreePorts.Take(PortsPerNode)).Order()];
        string firstNodes = string.Join(',', ports.Select((port, id) => $"{hostOf(id)}:{port + 1}"));
        string[] defaults = options.Any(static option => option.StartsWith("--segment-bytes", StringComparison.Ordinal))
            ? []
            : [SegmentBytes];
        Nodes = [.. ports.Select((port, id) => new TorcNode(
            id, port, _root.Sub(string.Create(CultureInfo.InvariantCulture, $"node-{id}")),
            [$"--first-nodes={firstNodes}", $"--bind={hostOf(id)}", .. defaults, .. options, .. optionsOfNode(id)])
            {
                Host = hostOf(id),
                NetworkNamespace = inNetwork ? TestNetwork.NamespaceOf(id) : null,
            })];
    }

    internal TorcNode[] Nodes { get; }

    internal TorcNode this[int id] => Nodes[id];

    internal string HostsAndPorts => string.Join(' ', Nodes.Select(static node => $"127.0.0.1:{node.Port}"));

    /// <summary>Assigns the nodes' addresses and directories, without starting them.</summary>
    internal static TorcCluster Prepare(int count, params string[] options) => new(count, static _ => [], options);

    /// <summary>Prepares a cluster with additional per-node options, without starting it.</summary>
    internal static TorcCluster Prepare(int count, Func<int, string[]> optionsOfNode, params string[] options) =>
        new(count, optionsOfNode, options);

    /// <summary>Starts the nodes with the same options, and waits until all are ready.</summary>
    internal static TorcCluster Start(int count, params string[] options) => StartPrepared(Prepare(count, options));

    /// <summary>Starts the nodes with additional per-node options, and waits until all are ready.</summary>
    internal static TorcCluster Start(int count, Func<int, string[]> optionsOfNode, params string[] options) =>
        StartPrepared(new TorcCluster(count, optionsOfNode, options));

    /// <summary>
    /// Starts nodes that are assigned to the data centers in round-robin order, with three replicas per data center.
    /// </summary>
    internal static TorcCluster StartDataCenters(int dataCenters, int count, params string[] options) =>
        StartDataCenters(dataCenters, count, inNetwork: false, options);

    /// <summary>
    /// Starts a cluster with three replicas per data center, and each node in its own <see cref="TestNetwork"/>
    /// namespace.
    /// </summary>
    internal static TorcCluster StartInNetwork(int count, int dataCenters, params string[] options) =>
        StartDataCenters(dataCenters, count, inNetwork: true, options);

    private static TorcCluster StartDataCenters(
        int dataCenters, int count, bool inNetwork, string[] options) => StartPrepared(new TorcCluster(
        count,
        id => [string.Create(CultureInfo.InvariantCulture, $"--dc=dc{id % dataCenters + 1}")],
        [string.Create(CultureInfo.InvariantCulture, $"--replication-factor={3 * dataCenters}"), .. options],
        inNetwork));

    /// <summary>Starts a prepared cluster, and disposes of it if that fails.</summary>
    internal static TorcCluster StartPrepared(TorcCluster cluster)
    {
        try
        {
            cluster.StartAll();
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    internal void StartAll()
    {
        foreach (TorcNode node in Nodes)
            node.Start();
        WaitUntilReady();
    }

    internal void WaitUntilReady()
    {
        foreach (TorcNode node in Nodes)
            node.WaitUntilReady();
    }

    /// <summary>Creates, but does not start, an additional node whose seeds are this cluster's nodes.</summary>
    internal TorcNode AddJoiner(params string[] options)
    {
        int port = FreePorts.Take(PortsPerNode);
        string seeds = string.Join(',', Nodes.Select(static node => $"127.0.0.1:{node.PeerPort}"));
        return new TorcNode(
            Nodes.Length, port, _root.Sub(string.Create(CultureInfo.InvariantCulture, $"joiner-{port}")),
            [$"--seeds={seeds}", SegmentBytes, .. options]);
    }

    /// <summary>Kills (SIGKILL) all nodes in parallel, so that none has time to react to the others' failure.</summary>
    internal void KillAll() => Parallel.ForEach(Nodes, static node => node.Kill());

    public void Dispose()
    {
        foreach (TorcNode node in Nodes)
            node.Dispose();
        _root.Dispose();
    }
}
