using Torc.Base;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Cluster.Links;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Loads;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;

namespace Torc.Simulator.Cluster;

/// <summary>Receives the events of all simulated nodes.</summary>
internal interface INodeObserver
{
    void OnNodeEvent(int node, in NodeEvent nodeEvent);

    /// <summary>
    /// Called before a process starts to serve, so that the observer can record which of its replicas are in sync.
    /// </summary>
    void OnNodeStarted(int node, TorcNode torc);

    /// <summary>Called when a process has persisted a cluster map, before it uses the map.</summary>
    void OnMapDurable(int node, NodeIdentity identity, ClusterMap map);

    /// <summary>Called when a write reaches a replica, before it is applied.</summary>
    /// <param name="node">The replica's node ID.</param>
    /// <param name="version">The write's version.</param>
    /// <param name="epoch">
    /// The epoch at which the partition last changed, according to the replica's cluster map.
    /// </param>
    void OnWriteArrived(ushort node, Unsigned128 version, ulong epoch);

    /// <summary>Called when a process has a new view of the cluster, with a reading of its machine's clocks.</summary>
    void OnView(int node, ClusterView view, Instant now)
    {
    }

    /// <summary>Called when a voter has persisted its vote on a cluster map.</summary>
    void OnVoteDurable(int node, AcceptorState vote);

    /// <summary>Called when a process exits because a disk sync failed. Its unsynced data is lost.</summary>
    void OnDiskFailed(int node);
}

/// <summary>The state that all machines of a run share.</summary>
internal sealed record ClusterContext(
    RunSettings Settings,
    FormationSettings Formation,
    EventQueue Queue,
    SimulatedNetwork Network,
    CommandTable Commands,
    INodeObserver Observer,
    Defect Defect)
{
    /// <summary>The correct wall clock time at the start of a run, an arbitrary day in 2026.</summary>
    public const long EpochWallMs = 1_790_000_000_000;

    private const int ClientAddressOffset = 100;

    /// <summary>Machines from number 100 on have their addresses above those of all clients.</summary>
    private const int HighPeerAddressOffset = 20_000, HighClientAddressOffset = 30_000;

    private const ulong HostLabel = 1UL << 60;

    /// <summary>
    /// Returns a machine's bootstrap settings. The initial nodes form the cluster, and later machines join it with the
    /// current members as seeds. An initial node also joins through seeds if it has lost its disk and none of the other
    /// initial nodes is still a member.
    /// </summary>
    public FormationSettings FormationOf(SimulatedMachine machine)
    {
        string own = SimulatedMachine.AddressOf(machine.Id);
        string[] members = [.. (machine.Seeds ?? Members()).Where(address => address != own)];
        bool isFirst = machine.Id < Formation.FirstNodes.Count;
        bool needsSeeds = members.Length > 0 && machine.IsBlank && !members.Intersect(Formation.FirstNodes).Any();
        return isFirst && !needsSeeds ? Formation : Formation with { FirstNodes = [], Seeds = members.Length > 0 ? members : Formation.FirstNodes };
    }

    /// <summary>
    /// Returns the members' addresses in the newest cluster map, or an empty list until the cluster has formed.
    /// </summary>
    public Func<IReadOnlyList<string>> Members { get; init; } = static () => [];

    /// <summary>Called when a process has opened its stores, before it starts to serve.</summary>
    public Action<SimulatedMachine>? OnOpened { get; init; }

    /// <summary>
    /// The versions of writes that an injected defect prevents from being stored
    /// (<see cref="Defects.SkippedWriteBacks"/>).
    /// </summary>
    public HashSet<Unsigned128> UnstoredWrites { get; } = [];

    /// <summary>The CPU cost model, or null if processing takes no simulated time.</summary>
    public ProcessorCosts? Costs { get; init; }

    /// <summary>The secret that all nodes share, or null if the run uses none.</summary>
    public ClusterSecret? Secret { get; } = Settings.HasClusterSecret ? new ClusterSecret("the simulated cluster's secret") : null;

    /// <summary>Returns the simulated network address at which a node accepts peer connections.</summary>
    public static int PeerAddress(int node) => node < ClientAddressOffset ? node : HighPeerAddressOffset + node;

    /// <summary>
    /// Returns the address at which a node accepts clients. It is separate from the peer address, so that a fault can
    /// cut off clients without affecting peers.
    /// </summary>
    public static int ClientAddress(int node) =>
        node + (node < ClientAddressOffset ? ClientAddressOffset : HighClientAddressOffset);

    public static ulong Label(int node) => HostLabel | (uint)node;
}
