using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Routing;

namespace Torc.Node.Clients.ClusterMode;

/// <summary>A node as it is reported to Redis Cluster clients.</summary>
/// <param name="Id">The node's ID in the cluster map.</param>
/// <param name="Name">The node's Redis Cluster ID, which has 40 hexadecimal digits.</param>
/// <param name="Host">
/// The host that clients connect to, without brackets for IPv6. It is empty if the node listens on all interfaces and
/// advertises no host.
/// </param>
/// <param name="Port">
/// The port for cluster clients, or the ordinary client port if the node has no separate one.
/// </param>
/// <param name="PlainPort">The ordinary client port.</param>
/// <param name="PeerPort">The port for other nodes.</param>
internal sealed record ListedNode(ushort Id, string Name, string Host, int Port, int PlainPort, string PeerPort);

/// <summary>A range of consecutive slots with the same master. Both ends are inclusive.</summary>
internal readonly record struct SlotRange(int First, int Last, ushort Master);

/// <summary>
/// The cluster as cluster clients see it, in a shape that Redis Cluster could have: each slot has one master, and there
/// are no replicas. All CLUSTER replies and MOVED errors (<see cref="Redirects"/>) are built from it.
/// </summary>
/// <remarks>
/// It lists the nodes of this node's data center that are up. The master of a partition (a range of slots) is the
/// replica to which <see cref="Router"/> sends requests first.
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

    private ClientTopology(
        ClusterMap map, IReadOnlyList<ListedNode> nodes, ushort[] masters, long[] sinceMicros,
        int partitionsServed, ushort self)
    {
        Map = map;
        Nodes = nodes;
        _masters = masters;
        _sinceMicros = sinceMicros;
        _self = self;
        PartitionsServed = partitionsServed;
        OwnPartitions = [.. Enumerable.Range(0, masters.Length)
            .Where(partition => masters[partition] == self)
            .Select(static partition => (ushort)partition)];
        Ranges = [.. FindRanges()];
        MastersHash = map.IsChanging ? 0 : StableHash.Hash64(MemoryMarshal.AsBytes(masters.AsSpan()));
    }

    public ClusterMap Map { get; }

    /// <summary>The listed nodes, ordered by ID.</summary>
    public IReadOnlyList<ListedNode> Nodes { get; }

    public IReadOnlyList<SlotRange> Ranges { get; }

    /// <summary>
    /// Identifies the assignment of all slots to masters. Nodes that agree have the same hash. It is 0 during a cluster
    /// change, which moves slots all the time, because no scan could otherwise finish before the change does.
    /// </summary>
    public ulong MastersHash { get; }

    /// <summary>The partitions of which this node is the master, in ascending order.</summary>
    public IReadOnlyList<ushort> OwnPartitions { get; }

    /// <summary>The number of partitions that have a replica that is up and in sync.</summary>
    public int PartitionsServed { get; }

    public ushort MasterOf(int partition) => _masters[partition];

    /// <summary>
    /// Returns the partitions of which this node is the master, plus those whose master changed recently. After a
    /// change, two nodes may each consider the other the master. A command that a client sends to all masters in order
    /// to reach every key uses this list, so that no partition is missed.
    /// </summary>
    public IReadOnlyList<ushort> OwnOrRecentlyMoved(Instant now, long settledAfterMicros) =>
        [.. Enumerable.Range(0, _masters.Length).Select(static partition => (ushort)partition)
            .Where(partition => _masters[partition] == _self
                || now.MonotonicMicros - _sinceMicros[partition] < settledAfterMicros)];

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
    /// Returns the topology for clients that treat the cluster as a single server: only this node, at its ordinary
    /// port. If StackExchange.Redis learns of several nodes without roles, it uses them round-robin, which reorders the
    /// commands for one key.
    /// </summary>
    public ClientTopology AsOneServer(ushort self)
    {
        if (Find(self) is not { } node)
            return this;
        var masters = new ushort[_masters.Length];
        Array.Fill(masters, self);
        return new ClientTopology(Map, [node with { Port = node.PlainPort }], masters, _sinceMicros, PartitionsServed, self);
    }

    /// <summary>Builds the node's current topology. Returns <paramref name="before"/> if nothing has changed.</summary>
    public static ClientTopology Of(TorcNode node, ClusterView view, ClusterMap map, ClientTopology? before, Instant now)
    {
        int localDataCenter = map.DataCenterOf(view.Self);
        ListedNode[] nodes = [.. view.Peers
            .Where(peer => view.IsUp(peer.Node.Id) && map.DataCenterOf(peer.Node.Id) == localDataCenter)
            .Select(peer => List(node, map, peer.Node))];
        ushort[] localNodes = [.. map.Nodes
            .Where(member => map.DataCenterOf(member.Id) == localDataCenter)
            .Select(static member => member.Id)];
        var masters = new ushort[map.PartitionCount];
        var sinceMicros = new long[map.PartitionCount];
        int served = 0;
        for (int partition = 0; partition < masters.Length; partition++)
        {
            bool isServed = TryChoose(node, view, map, partition, localDataCenter, out ushort master);
            masters[partition] = master != NodeInfo.NoId ? master : SubstituteMaster(view, localNodes, partition);
            served += isServed ? 1 : 0;
            bool isAsBefore = before is not null && before._masters[partition] == masters[partition];
            sinceMicros[partition] = isAsBefore ? before!._sinceMicros[partition] : now.MonotonicMicros;
        }
        bool isSame = before is not null && before.Map == map && before.PartitionsServed == served
            && before._masters.AsSpan().SequenceEqual(masters) && before.Nodes.SequenceEqual(nodes);
        return isSame ? before! : new ClientTopology(map, nodes, masters, sinceMicros, served, view.Self);
    }

    /// <summary>
    /// Chooses as master the first replica in the data center that is up, in sync, and has the lowest routing penalty
    /// (for stopping, or for a full or slow disk). Returns true if a replica in any data center is up and in sync.
    /// </summary>
    private static bool TryChoose(
        TorcNode node, ClusterView view, ClusterMap map, int partition, int dataCenter, out ushort master)
    {
        master = NodeInfo.NoId;
        bool isServed = false;
        int least = int.MaxValue;
        foreach (ushort replica in map.ReplicasOf(partition))
        {
            bool isInSync = replica == view.Self
                ? node.IsInSyncHere(partition)
                : view.IsUp(replica) && view.IsPeerInSync(replica, partition);
            isServed |= isInSync;
            // Use the penalty that the peer reports for itself, even if this node finds the peer unresponsive. Nodes
            // may disagree about that, and would then redirect a client back and forth.
            int penalty = view.PeerOf(replica)?.ReportedPenalty ?? 0;
            if (!isInSync || map.DataCenterOf(replica) != dataCenter || penalty >= least)
                continue;
            master = replica;
            least = penalty;
        }
        return isServed;
    }

    /// <summary>
    /// Chooses another node of the data center as master when no replica qualifies. Clients then still see all slots
    /// covered, and that node forwards their commands.
    /// </summary>
    private static ushort SubstituteMaster(ClusterView view, ushort[] localNodes, int partition)
    {
        for (int offset = 0; offset < localNodes.Length; offset++)
        {
            ushort candidate = localNodes[(partition + offset) % localNodes.Length];
            if (view.IsUp(candidate))
                return candidate;
        }
        return view.Self;
    }

    private static ListedNode List(TorcNode node, ClusterMap map, NodeInfo info)
    {
        string host = info.Host.Trim('[', ']');
        int clusterPort = info.Id == node.Identity.Self.Id ? node.Identity.ClusterPort : node.ClusterPorts.Of(info.Id);
        return new ListedNode(
            info.Id, NodeNames.OfNode(map.ClusterId, info.Id), host is "0.0.0.0" or "::" ? "" : host,
            clusterPort == 0 ? info.RespPort : clusterPort, info.RespPort,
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
