using Torc.Base;
using Torc.Commands;
using Torc.Core.Consensus;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Network;
using Torc.Simulator.Runs;
using Torc.Simulator.Time;
using Torc.Simulator.Topology;
using Torc.Storage;

namespace Torc.Simulator.Loads;

/// <summary>
/// A simulated cluster with an optional CPU cost model, for studying behavior under load. Unlike
/// <see cref="SimulationRun"/>, it records no history and injects no faults. The caller advances time, kills or adds
/// machines, and inspects the results.
/// </summary>
internal sealed class LoadedCluster : INodeObserver, IDisposable
{
    private const long StepMicros = 10_000;
    private const long FormationMicrosMax = 60_000_000;
    private const long ChangeMicrosMax = 600_000_000;
    private static readonly CommandTable Commands = CommandFamilies.CreateTable();
    private readonly PlacementLog _placements = new();
    private readonly ClusterContext _context;
    private readonly Action<NodeHost>? _prepare;

    /// <summary>Starts the initial nodes, and runs the simulation until they have formed a cluster.</summary>
    /// <param name="prepare">Called for each new process before it starts to serve.</param>
    public LoadedCluster(
        RunSettings settings, ProcessorCosts? costs, ulong seed, Action<NodeHost>? prepare = null,
        Defect defect = Defect.None)
    {
        _prepare = prepare;
        Random = new SeededRandom(seed);
        Machines = new Machines(_placements);
        var network = new SimulatedNetwork(Queue, Random.Fork("network"), settings.Network);
        Callers = new CallerContext(Queue, network, () => Machines.InService, static what => throw new InvariantException(what));
        _context = new ClusterContext(settings, settings.Formation, Queue, network, Commands, this, defect)
        {
            Members = () => [.. _placements.Newest?.Nodes.Select(static node => node.PeerAddress) ?? []],
            Costs = costs,
        };
        for (int node = 0; node < settings.Nodes; node++)
            AddMachine();
        Check.That(RunUntil(() => IsInSync, FormationMicrosMax));
        // Wait until every node has learned that its peers are in sync.
        Run(2 * settings.Node.HeartbeatIntervalMs * Instant.MicrosPerMs);
    }

    /// <summary>
    /// Baseline settings: five single-shard nodes, a network without latency spikes, and no waiting for disk syncs.
    /// </summary>
    public static RunSettings Calm { get; } = new()
    {
        Nodes = 5,
        Shards = 1,
        Partitions = 64,
        Node = new NodeOptions(),
        Storage = new StorageOptions { Durability = Durability.OperatingSystem, SegmentBytes = 1 << 20 },
        Network = new NetworkOptions { DelayMinMicros = 40, DelayMeanMicros = 20, SpikeChance = 0, SplitChance = 0 },
        DiskMicrosMin = 5,
        DiskMicrosMean = 5,
    };

    /// <summary>Raised for each node event, with the ID of the node's machine.</summary>
    public event Action<int, NodeEvent>? NodeEventRaised;

    public EventQueue Queue { get; } = new();

    public SeededRandom Random { get; }

    public Machines Machines { get; }

    public CallerContext Callers { get; }

    /// <summary>The newest cluster map that any node has persisted.</summary>
    public ClusterMap Map => _placements.Newest!;

    /// <summary>
    /// Whether all members are running, use the newest map, have all replicas in sync, and see each other as up.
    /// </summary>
    public bool IsInSync => _placements.Newest is { } map && Machines.AreInSync(map);

    /// <summary>The processors of the members that are running.</summary>
    public IReadOnlyList<SimulatedProcessor> Processors =>
        [.. Machines.Members.Select(static machine => machine.Host?.Processor).OfType<SimulatedProcessor>()];

    /// <summary>Starts another machine. Unless it is one of the initial nodes, it asks to join the cluster.</summary>
    public SimulatedMachine AddMachine()
    {
        int number = Machines.All.Count;
        var machine = new SimulatedMachine(number, _context, Random.Fork($"machine {number}"));
        Machines.Add(machine);
        Machines.Install(machine);
        return machine;
    }

    /// <summary>Requests a topology change through the first node, and runs until the change has finished.</summary>
    public void Change(ChangeRequest change)
    {
        if (ChangePlanner.Plan(Map, change).Refusal is { } refusal)
            throw new InvariantException(refusal);
        ulong epoch = Map.Epoch;
        NodeHost host = Machines.All[0].Host!;
        var request = new ClusterRequest((long)epoch, new OperatorRequest.Change(change));
        host.ControlTurn((control, outbox) => control.Submit(request, host.Now, outbox));
        Check.That(RunUntil(() => Map.Epoch > epoch && !Map.IsChanging && IsInSync, ChangeMicrosMax));
    }

    public void Run(long micros) => Queue.RunUntil(Queue.NowMicros + micros);

    /// <summary>Runs the simulation until the condition holds. Returns false on a timeout.</summary>
    public bool RunUntil(Func<bool> condition, long microsMax)
    {
        long deadline = Queue.NowMicros + microsMax;
        while (!condition())
        {
            if (Queue.NowMicros >= deadline)
                return false;
            Run(StepMicros);
        }
        return true;
    }

    /// <summary>
    /// Runs the simulation for a given time, and returns each member's CPU utilization. No member may start or stop
    /// during that time.
    /// </summary>
    public double[] MeasureProcessors(long micros)
    {
        (SimulatedProcessor Processor, long Before)[] members =
            [.. Processors.Select(static processor => (processor, processor.BusyMicros))];
        Run(micros);
        return [.. members.Select(member => (member.Processor.BusyMicros - member.Before) / (double)micros)];
    }

    /// <summary>The rows in the stores of some machines, by default all members. They must be running.</summary>
    public List<ReplicaRow> CollectRows(IEnumerable<SimulatedMachine>? machines = null)
    {
        List<ReplicaRow> rows = [];
        foreach (SimulatedMachine machine in machines ?? Machines.Members)
        {
            NodeHost host = machine.Host!;
            var contents = new ReplicaContents(host.Node.Identity.Self.Id, rows, [], []);
            foreach (ShardHost shard in host.Shards)
                contents.Collect(shard.Shard, machine.Disks[shard.Shard.Index], host.Node);
        }
        return rows;
    }

    public void Dispose()
    {
        foreach (SimulatedMachine machine in Machines.All)
            machine.Host?.Stop();
    }

    void INodeObserver.OnMapDurable(int node, NodeIdentity identity, ClusterMap map) => _placements.TryAdd(map, Queue.NowMicros);

    void INodeObserver.OnDiskFailed(int node) => throw new InvariantException($"the disk of machine {node} failed");

    void INodeObserver.OnNodeEvent(int node, in NodeEvent nodeEvent) => NodeEventRaised?.Invoke(node, nodeEvent);

    void INodeObserver.OnNodeStarted(int node, TorcNode torc) => _prepare?.Invoke(Machines.All[node].Host!);

    void INodeObserver.OnWriteArrived(ushort node, Unsigned128 version, ulong epoch)
    {
    }

    void INodeObserver.OnVoteDurable(int node, AcceptorState vote)
    {
    }
}
