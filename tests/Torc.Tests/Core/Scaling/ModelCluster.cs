using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Scaling;

/// <summary>
/// Runs the real autoscaling controllers and cluster maps without any nodes, in steps of one second. A member's load is
/// proportional to its replicas, the first map proposed in a step is adopted, and a topology change takes one step.
/// This class also acts as the provisioner, which starts and stops machines.
/// </summary>
internal sealed class ModelCluster : IProvisioner
{
    public const int CoolDown = 30;

    private readonly Dictionary<ushort, ScalingController> _controllers = [];
    private readonly Dictionary<string, NodeInfo[]> _orders = [];
    private long _micros;
    private int _nextNodeId = 100;

    public ModelCluster(int nodes, ScalingMode mode = ScalingMode.On, int dataCenters = 1)
    {
        Map = Planner.Create(
            [.. Enumerable.Range(0, nodes).Select(id => SampleCluster.Node(id, weight: 100, $"dc{id % dataCenters}"))],
            64, 3, SampleCluster.Keyspaces, out _);
        if (mode != ScalingMode.Off)
            SetPolicy(policy => policy with { Mode = mode, CoolDownSeconds = CoolDown, ProcessorPercent = 75 });
    }

    public string Name => "model";

    public ClusterMap Map { get; set; }

    public ScalingState State => ScalingState.Of(Map);

    public int Nodes => Map.Nodes.Count;

    /// <summary>The total CPU load, where 1 keeps one node fully busy.</summary>
    public double Demand { get; set; } = 1;

    /// <summary>Adjusts a node's load after it has been computed from the node's replicas.</summary>
    public Func<ushort, NodeLoad, NodeLoad> AdjustLoad { get; set; } = static (_, load) => load;

    public Predicate<ushort> HasProvisioner { get; set; } = static _ => true;

    public HashSet<ushort> Down { get; } = [];

    public List<NodeInfo> Candidates { get; } = []; // nodes that have started and wait to join

    public List<ProvisionerCall> Calls { get; } = [];

    /// <summary>If set, handles provisioner calls instead of <see cref="Fulfill"/>.</summary>
    public Action<ProvisionerCall>? CallHandler { get; set; }

    public Func<string, bool> MayRelease { get; set; } = static _ => true;

    /// <summary>If true, topology changes never finish.</summary>
    public bool IsStalled { get; set; }

    /// <summary>
    /// If true, no proposed map is adopted, as if the nodes that vote on cluster maps had lost their majority.
    /// </summary>
    public bool HasNoVoters { get; set; }

    public string Reason => _controllers[State.Controller].Reason;

    /// <summary>The history of the cluster's node count.</summary>
    public List<int> Sizes { get; } = [];

    public void SetPolicy(Func<ScalingPolicy, ScalingPolicy> change) =>
        Map = ScalingSteps.SetPolicy(Map, change(State.Policy), new ScalingNote(0, "said"));

    public void ApplyOperatorChange(ChangeRequest request) => Map = ScalingSteps.PlanOperatorChange(Map, request).FirstMap!;

    /// <summary>
    /// Restarts all nodes: the controllers lose their state, and the map is decoded from its stored form.
    /// </summary>
    public void RestartAll()
    {
        _controllers.Clear();
        ClusterMap.TryDecode(Map.Bytes(), out ClusterMap? read).ShouldBeTrue();
        Map = read!;
    }

    public void Run(int seconds)
    {
        for (int second = 0; second < seconds; second++)
            Step();
    }

    /// <summary>Advances time without running any controller.</summary>
    public void Sleep(int seconds) => _micros += seconds * 1_000_000L;

    public void RunUntil(Func<bool> condition)
    {
        for (int second = 0; !condition(); second++)
        {
            second.ShouldBeLessThan(1_000, string.Join('\n', State.Notes));
            Step();
        }
    }

    /// <summary>Applies the demand, and runs until the cluster has grown and settled.</summary>
    public ModelCluster GrowUnder(double demand)
    {
        Demand = demand;
        Run(2 * CoolDown);
        State.AddedNodes.ShouldNotBeEmpty();
        return this;
    }

    public bool CanRelease(string address, IReadOnlyList<NodeInfo> staying) => MayRelease(address);

    public void Begin(ProvisionerCall call)
    {
        Calls.Add(call);
        (CallHandler ?? Fulfill)(call);
    }

    public void Fulfill(ProvisionerCall call)
    {
        call.AddressesToRemove.Intersect(Map.Nodes.Select(static node => node.PeerAddress)).ShouldBeEmpty();
        if (call.NodesToAdd > 0 && _orders.TryAdd(call.OrderId, []))
            Candidates.AddRange(_orders[call.OrderId] = [.. Enumerable.Range(0, call.NodesToAdd)
                .Select(_ => SampleCluster.Node(_nextNodeId++, weight: 100, "dc0"))]);
        call.Succeed(call.NodesToAdd > 0 ? [.. _orders[call.OrderId].Select(static node => node.PeerAddress)] : []);
    }

    private void Step()
    {
        _micros += 1_000_000;
        NodeInfo[] up = [.. Map.Nodes.Where(node => !Down.Contains(node.Id))];
        double replicas = up.Sum(node => Map.CountReplicasOn(node.Id));
        MemberSnapshot[] members = [.. Map.Nodes.Select(node => Down.Contains(node.Id)
            ? new MemberSnapshot(node.Id, null, IsAlive: false, IsInSync: true, HasProvisioner: false)
            : new MemberSnapshot(node.Id, LoadOf(node.Id, Map.CountReplicasOn(node.Id) / replicas),
                IsAlive: true, IsInSync: true, HasProvisioner(node.Id)))];
        var snapshot = new ClusterSnapshot(Map, members, Candidates, new Instant(_micros, _micros / 1_000));
        ClusterMap?[] proposed = [.. up.Select(node => ControllerOf(node.Id).Step(snapshot))];
        if (!HasNoVoters)
            Map = proposed.FirstOrDefault(static map => map is not null) ?? (Map.IsChanging && !IsStalled ? Finished(Map) : Map);
        // Birth is the unique ID of a node's data directory.
        Candidates.RemoveAll(candidate => Map.Nodes.Any(node => node.Birth == candidate.Birth));
        if (Sizes.LastOrDefault() != Nodes)
            Sizes.Add(Nodes);
    }

    private NodeLoad LoadOf(ushort node, double share) => AdjustLoad(node, new NodeLoad
    {
        CpuUsage = Demand * share,
        RequestsPerSecond = 1_000 * Demand * share,
        P99Micros = 1_000
    });

    private ScalingController ControllerOf(ushort node) =>
        _controllers.GetValueOrDefault(node)
        ?? (_controllers[node] = new ScalingController(node, HasProvisioner(node) ? this : null));

    private static ClusterMap Finished(ClusterMap map)
    {
        int[] moving = [.. Enumerable.Range(0, map.PartitionCount).Where(partition => map.MoveOf(partition) is not null)];
        map = ChangeSteps.Complete(ChangeSteps.Begin(map, moving), moving);
        return map.IsChanging ? ChangeSteps.Finish(map) : map;
    }
}
