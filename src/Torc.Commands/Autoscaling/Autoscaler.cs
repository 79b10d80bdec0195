using Torc.Core.Maps;
using Torc.Core.Scaling;
using Torc.Node;
using Torc.Node.Cluster.Control;

namespace Torc.Commands.Autoscaling;

/// <summary>One member's view of the autoscaling controller.</summary>
/// <param name="Reason">Explains the controller's current action, or why it is waiting.</param>
/// <param name="Provisioner">The name of the controller's provisioner, or empty if it has none.</param>
public sealed record ScalingStatus(ScalingState State, string Reason, string Provisioner);

/// <summary>
/// Runs this node's <see cref="ScalingController"/> as part of the control plane, once autoscaling has been configured
/// in the cluster map.
/// </summary>
public sealed class Autoscaler : IAutoscaler
{
    private const long StepMicros = 500_000;

    private readonly TorcNode _node;
    private ScalingController? _controller;
    private ClusterMap? _lastMap;
    private long _nextMicros;
    private volatile string _decisionReason = "";

    internal Autoscaler(TorcNode node)
    {
        _node = node;
        Loads = new MemberLoads(node);
    }

    public MemberLoads Loads { get; }

    /// <summary>Creates and removes machines. The host sets it before the node starts, or leaves it null.</summary>
    public IProvisioner? Provisioner { get; set; }

    /// <summary>The current autoscaling status. Safe to read from any thread.</summary>
    public ScalingStatus Status
    {
        get
        {
            ClusterView view = _node.View;
            ScalingState state = ScalingState.Of(view.Map);
            string ownProvisioner = Provisioner?.Name ?? "";
            if (state is { Policy.Mode: ScalingMode.Off, Task: ScalingTask.None })
                return new ScalingStatus(state with { Controller = NodeInfo.NoId },
                    "Autoscaling is off. Run 'torc autoscale suggest' to see recommendations, or 'torc autoscale on' "
                        + "to apply them.", ownProvisioner);
            (string reason, string provisioner) = state.Controller == view.Self
                ? (_decisionReason, ownProvisioner)
                : Loads.ReportOf(state.Controller) is { } report ? (report.Reason, report.Provisioner) : ("", ownProvisioner);
            if (reason.Length == 0)
                reason = "No controller is reachable. If a majority of the voters is up, they elect one in seconds.";
            return new ScalingStatus(state, reason, provisioner);
        }
    }

    /// <summary>
    /// The reason for this node's current scaling decision, or empty if this node is not the controller.
    /// </summary>
    internal string DecisionReason => _decisionReason;

    bool IAutoscaler.IsController => _decisionReason.Length > 0;

    void IAutoscaler.SendLoad(ushort to, Outbox outbox) => Loads.SendReport(to, outbox);

    bool IAutoscaler.TryTakeLoad(ushort from, ReadOnlySpan<byte> body) => Loads.TryReceive(from, body);

    void IAutoscaler.OnLinkDown(ushort from) => Loads.LinkDown(from);

    ClusterMap? IAutoscaler.Step(ClusterMap map, Instant now)
    {
        ClusterView view = _node.View;
        if (map.Scaling.IsEmpty || view.Map != map || (map == _lastMap && now.MonotonicMicros < _nextMicros))
            return null;
        (_lastMap, _nextMicros) = (map, now.MonotonicMicros + StepMicros);
        _controller ??= new ScalingController(view.Self, Provisioner);
        ClusterMap? next = _controller.Step(Observe(view, now));
        _decisionReason = _controller.Reason;
        return next;
    }

    public ClusterSnapshot Observe(ClusterView view, Instant now) =>
        new(view.Map!, [.. view.Peers.Select(peer => SnapshotOf(view, peer))], view.Candidates, now);

    private MemberSnapshot SnapshotOf(ClusterView view, PeerState peer)
    {
        ushort id = peer.Node.Id;
        bool isSelf = id == view.Self, isInSync = true;
        int reported = isSelf ? _node.PartitionCount : peer.CatchingUp.Length;
        for (int partition = 0; partition < reported && isInSync; partition++)
            isInSync = (isSelf ? _node.IsInSyncHere(partition) : peer.IsInSync(partition))
                || !view.Map!.IsReplica(partition, id);
        bool hasProvisioner = isSelf ? Provisioner is not null : Loads.ReportOf(id) is { Provisioner.Length: > 0 };
        return new MemberSnapshot(id, peer.IsStopping ? null : Loads.Of(id), view.IsAlive(id), isInSync, hasProvisioner)
        {
            IsFull = peer.HasFullDisk,
        };
    }
}
