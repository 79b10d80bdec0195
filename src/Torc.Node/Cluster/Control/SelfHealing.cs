using Torc.Core.Healing;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Proposes cluster maps that repair the cluster without an operator. <see cref="SelfHealer"/> handles members that
/// stay down, and <see cref="RackCorrection"/> handles a node that was restarted in a different rack.
/// </summary>
public sealed class SelfHealing
{
    private const long StepMicros = 1_000_000;

    private readonly TorcNode _node;
    private readonly SelfHealer _healer = new();
    private volatile HealingStatus _status = HealingStatus.Idle;
    private long _nextMicros;
    private long _nextRackMicros;

    internal SelfHealing(TorcNode node) => _node = node;

    /// <summary>
    /// Finds out whether a silent node's machine is permanently gone. The host sets it before the node starts, and
    /// self-healing is off without it.
    /// </summary>
    public IMachineCheck? MachineCheck { get; set; }

    /// <summary>The status after the latest step. Thread-safe.</summary>
    public HealingStatus Status => _status;

    /// <summary>Returns the next cluster map to propose, or null if no change is needed.</summary>
    internal ClusterMap? Step(ClusterMap map, ChangeDriver.IReports reports, Instant now)
    {
        ClusterView view = _node.View;
        bool isDue = view.AreAllAlive ? _healer.HasOutage : now.MonotonicMicros >= _nextMicros;
        if (view.Map != map || !isDue)
            return null;
        _nextMicros = now.MonotonicMicros + StepMicros;
        _healer.Observe(map, view.IsAlive, now);
        long delayMicros = _node.Options.SelfHealAfterMs * Instant.MicrosPerMs;
        // Only one node, the driver, acts on an outage: the first live node among those that vote on the map.
        bool acts = _healer.HasOutage && delayMicros > 0 && ChangeDriver.IsDriver(map, view.Self, reports);
        ClusterMap? next = null;
        if (acts && MachineCheck is { } check && _node.Scaling is { } scaling)
            next = _healer.Decide(scaling.Observe(view, now), delayMicros, check);
        else
            _healer.RevokeInquiry(); // withdraws any pending question to MachineCheck
        _status = _healer.Status;
        return next;
    }

    /// <summary>Returns the map that moves this node to the rack it was started with, or null.</summary>
    internal ClusterMap? CorrectRack(ClusterMap map, NodeInfo self, Instant now)
    {
        ClusterView view = _node.View;
        bool isDue = _node.Options.MovesOnRackChange && now.MonotonicMicros >= _nextRackMicros;
        if (!isDue || view.Map != map || !RackCorrection.IsNeeded(map, self) || _node.Scaling is not { } scaling)
            return null;
        _nextRackMicros = now.MonotonicMicros + StepMicros;
        return RackCorrection.Plan(scaling.Observe(view, now), self);
    }
}
