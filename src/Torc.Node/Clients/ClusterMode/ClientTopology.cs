using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Operations;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>A node as cluster clients are told of it.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Forty hexadecimal digits.</param>
/// <param name="Host">Where clients reach it, an IPv6 address without brackets; empty when it listens everywhere and was not told its host.</param>
/// <param name="Port">Its port for cluster clients, or for all clients when it has none.</param>
/// <param name="PlainPort">Its port for all clients.</param>
/// <param name="PeerPort">Its port for other nodes.</param>
internal sealed record ListedNode(ushort Id, string Name, string Host, int Port, int PlainPort, string PeerPort);

/// <summary>Neighbouring slots with the same master, both ends inclusive.</summary>
internal readonly record struct SlotRange(int First, int Last, ushort Master);

/// <summary>
/// The cluster as cluster clients see it, in a shape that Redis Cluster could have: each slot has one master, and there
/// are no replicas. All CLUSTER replies and MOVED errors (<see cref="Redirects"/>) are built from it.
/// </summary>
/// <remarks>
/// It lists the nodes of this node's data center that are up. A partition's master is the replica that
/// <see cref="Router"/> tries first.
/// <para>
/// Nodes may briefly disagree. However, each node names the first replica in the map's order that it sees as up and in
/// sync, and that replica can only name itself or an earlier one. Nodes with the same map therefore never redirect a
/// client in a loop.
/// </para>
/// </remarks>
internal sealed class ClientTopology
{
    private readonly ushort[] _masters; // by partition
    private readonly long[] _sinceMicros; // by partition: when this master was first seen
    private readonly ushort _self;

    private ClientTopology(ClusterMap map, IReadOnlyList<ListedNode> nodes, ushort[] masters, long[] sinceMicros, int partitionsServed, ushort self)
    {
        Map = map;
        Nodes = nodes;
        _masters = masters;
        _sinceMicros = sinceMicros;
        _self = self;
        PartitionsServed = partitionsServed;
        OwnPartitions = [.. Enumerable.Range(0, masters.Length).Where(partition => masters[partition] == self).Select(static partition => (ushort)partition)];
        Ranges = [.. FindRanges()];
    }

    public ClusterMap Map { get; }

    /// <summary>In order of id.</summary>
    public IReadOnlyList<ListedNode> Nodes { get; }

    public IReadOnlyList<SlotRange> Ranges { get; }

    /// <summary>Those of which this node is master, in order.</summary>
    public IReadOnlyList<ushort> OwnPartitions { get; }

    /// <summary>Partitions of which some replica is up and whole.</summary>
    public int PartitionsServed { get; }

    public ushort MasterOf(int partition) => _masters[partition];

    /// <summary>
    /// The partitions of which this node is master, and those whose master changed a moment ago. Of the latter, two nodes may each take the other for the master. A
    /// command that has to reach every key through all masters together goes over these.
    /// </summary>
    public IReadOnlyList<ushort> OwnOrUnsettled(Instant now, long settledAfterMicros) =>
        [.. Enumerable.Range(0, _masters.Length).Select(static partition => (ushort)partition)
            .Where(partition => _masters[partition] == _self || now.MonotonicMicros - _sinceMicros[partition] < settledAfterMicros)];

    public long MasterSinceMicros(int partition) => _sinceMicros[partition];

    public ListedNode? Find(ushort id)
    {
        foreach (ListedNode node in Nodes)
        {
            if (node.Id == id)
                return node;
        }
        return null;
    }

    /// <summary>
    /// For a client that takes the cluster for one server: this node alone, at its port for all clients. Told of several nodes without roles, StackExchange.Redis sends commands to
    /// them in turn, so that those for one key overtake each other.
    /// </summary>
    public ClientTopology AsOneServer(ushort self)
    {
        if (Find(self) is not { } node)
            return this;
        var masters = new ushort[_masters.Length];
        Array.Fill(masters, self);
        return new ClientTopology(Map, [node with { Port = node.PlainPort }], masters, _sinceMicros, PartitionsServed, self);
    }

    /// <summary>What a node shows now; <paramref name="before"/> itself when nothing has changed.</summary>
    public static ClientTopology Of(TorcNode node, ClusterView view, ClusterMap map, ClientTopology? before, Instant now)
    {
        int own = map.DataCentreOf(view.Self);
        ListedNode[] nodes = [.. view.Peers.Where(peer => view.IsUp(peer.Node.Id) && map.DataCentreOf(peer.Node.Id) == own).Select(peer => List(node, map, peer.Node))];
        ushort[] neighbours = [.. map.Nodes.Where(member => map.DataCentreOf(member.Id) == own).Select(static member => member.Id)];
        var masters = new ushort[map.PartitionCount];
        var sinceMicros = new long[map.PartitionCount];
        int served = 0;
        for (int partition = 0; partition < masters.Length; partition++)
        {
            bool isServed = TryChoose(node, view, map, partition, own, out ushort master);
            masters[partition] = master != NodeInfo.NoId ? master : SubstituteMaster(view, neighbours, partition);
            served += isServed ? 1 : 0;
            bool isAsBefore = before is not null && before._masters[partition] == masters[partition];
            sinceMicros[partition] = isAsBefore ? before!._sinceMicros[partition] : now.MonotonicMicros;
        }
        bool isSame = before is not null && before.Map == map && before.PartitionsServed == served && before._masters.AsSpan().SequenceEqual(masters) && before.Nodes.SequenceEqual(nodes);
        return isSame ? before! : new ClientTopology(map, nodes, masters, sinceMicros, served, view.Self);
    }

    /// <summary>The first replica in the data centre that is up and whole, of those that are the least reluctant. True when there is any, wherever.</summary>
    private static bool TryChoose(TorcNode node, ClusterView view, ClusterMap map, int partition, int dataCentre, out ushort master)
    {
        master = NodeInfo.NoId;
        bool isServed = false;
        int least = int.MaxValue;
        foreach (ushort replica in map.ReplicasOf(partition))
        {
            bool isWhole = replica == view.Self ? node.IsCompleteHere(partition) : view.IsUp(replica) && view.IsPeerComplete(replica, partition);
            isServed |= isWhole;
            // Nodes may disagree about a stall, and would then redirect a client to each other.
            int reluctance = view.PeerOf(replica)?.ReportedReluctance ?? 0;
            if (!isWhole || map.DataCentreOf(replica) != dataCentre || reluctance >= least)
                continue;
            master = replica;
            least = reluctance;
        }
        return isServed;
    }

    /// <summary>Where no replica can be master, another node of the data centre is: clients keep all slots, and it passes on what it is asked.</summary>
    private static ushort SubstituteMaster(ClusterView view, ushort[] neighbours, int partition)
    {
        for (int turn = 0; turn < neighbours.Length; turn++)
        {
            ushort neighbour = neighbours[(partition + turn) % neighbours.Length];
            if (view.IsUp(neighbour))
                return neighbour;
        }
        return view.Self;
    }

    private static ListedNode List(TorcNode node, ClusterMap map, NodeInfo info)
    {
        string host = info.Host.Trim('[', ']');
        int clusterPort = info.Id == node.Identity.Self.Id ? node.Identity.ClusterPort : node.ClusterPorts.Of(info.Id);
        return new ListedNode(
            info.Id, NodeNames.OfNode(map.ClusterId, info.Id), host is "0.0.0.0" or "::" ? "" : host, clusterPort == 0 ? info.RespPort : clusterPort, info.RespPort,
            info.PeerAddress[(info.PeerAddress.LastIndexOf(':') + 1)..]);
    }

    private IEnumerable<SlotRange> FindRanges()
    {
        for (int partition = 0; partition < _masters.Length;)
        {
            int first = partition;
            while (partition < _masters.Length && _masters[partition] == _masters[first])
                partition++;
            yield return new SlotRange(Map.SlotsOf(first).First, Map.SlotsOf(partition - 1).Last, _masters[first]);
        }
    }
}
