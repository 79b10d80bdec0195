using Torc.Core.Maps;
using Torc.Simulator.Checkers;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Topology;

/// <summary>
/// The machines of a run: the cluster's initial nodes, and spares that are started when the simulated operator adds a
/// node.
/// </summary>
internal sealed class Machines(PlacementLog placements)
{
    private readonly List<SimulatedMachine> _all = [];

    /// <summary>All machines, indexed by machine ID.</summary>
    public IReadOnlyList<SimulatedMachine> All => _all;

    /// <summary>The machines that have been started and are not retired.</summary>
    public IReadOnlyList<SimulatedMachine> InService { get; private set; } = [];

    /// <summary>The next machine that has never been started, or null if there is none.</summary>
    public SimulatedMachine? Spare => _all.Find(machine => !machine.IsInstalled);

    public void Add(SimulatedMachine machine) => _all.Add(machine);

    /// <summary>Starts a machine for the first time.</summary>
    public void Install(SimulatedMachine machine)
    {
        machine.Install();
        Refresh();
    }

    /// <summary>Kills the machine's process and takes the machine out of service.</summary>
    public void Retire(SimulatedMachine machine)
    {
        machine.Retire();
        Refresh();
    }

    /// <summary>Puts a retired machine back into service.</summary>
    public void Return(SimulatedMachine machine)
    {
        machine.Return();
        Refresh();
    }

    /// <summary>Returns the machine that a node of a cluster map runs on.</summary>
    public SimulatedMachine Of(NodeInfo node) => _all[SimulatedMachine.IdOf(node.PeerAddress)];

    /// <summary>
    /// Returns whether the newest cluster map lists the machine. Returns false until the cluster has formed.
    /// </summary>
    public bool IsMember(SimulatedMachine machine) => NodeOf(machine) is not null;

    /// <summary>Returns the machine's entry in the newest cluster map, or null if it is not a member.</summary>
    public NodeInfo? NodeOf(SimulatedMachine machine) =>
        placements.Newest?.Nodes.FirstOrDefault(node => node.PeerAddress == SimulatedMachine.AddressOf(machine.Id));

    /// <summary>
    /// Returns whether the machine may store replicas. Until the cluster has formed, any machine may.
    /// </summary>
    public bool MayHoldData(SimulatedMachine machine) => placements.Newest is null || IsMember(machine);

    /// <summary>
    /// Returns whether the cluster would survive the loss of a machine's disks: every partition must have another
    /// replica, and a majority of the voters must still be able to vote. A wiped voter cannot vote until a cluster map
    /// lists the ID of its new data directory (<c>Birth</c>).
    /// </summary>
    public bool CanLose(SimulatedMachine lost)
    {
        if (placements.Newest is not { } map || NodeOf(lost) is not { } node)
            return false;
        bool isReplicated = true;
        for (int partition = 0; partition < map.PartitionCount; partition++)
            isReplicated &= map.ReplicasOf(partition).Length > 1;
        return isReplicated && HasVoterMajority(map, without: node);
    }

    /// <summary>Returns whether a majority of a map's voters still have the disks that the map lists.</summary>
    public bool HasVoterMajority(ClusterMap map, NodeInfo? without = null) => map.Voters.Count / 2 < map.Nodes.Count(
        node => map.Voters.Contains(node.Id) && node.Id != without?.Id && !Of(node).IsRetired
            && Of(node).Birth == node.Birth);

    /// <summary>The machines in the newest cluster map.</summary>
    public IEnumerable<SimulatedMachine> Members => placements.Newest is { } map ? map.Nodes.Select(Of) : [];

    /// <summary>
    /// Returns whether all members use this map, have all their replicas in sync, and see each other as up.
    /// </summary>
    public bool AreInSync(ClusterMap map) => map.Nodes.All(node =>
        Of(node).Host?.Node is { } torc && torc.View.Map?.Epoch == map.Epoch && RunObserver.IsInSync(torc)
        && map.Nodes.All(other => torc.View.IsUp(other.Id) && torc.View.IsAlive(other.Id)));

    private void Refresh() => InService = [.. _all.Where(machine => machine.IsInstalled && !machine.IsRetired)];
}
