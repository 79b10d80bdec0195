using Torc.Core.Healing;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Runs <see cref="SelfHealer"/>, which handles members that stay down, and <see cref="RackCorrection"/> on behalf of
/// the control plane.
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

    /// <summary>Returns the map that should follow the one in use, or null.</summary>
    internal ClusterMap? Step(ClusterMap map, ChangeDriver.IReports reports, Instant now)
    {
        ClusterView view = _node.View;
        bool isDue = view.AreAllAlive ? _healer.HasOutage : now.MonotonicMicros >= _nextMicros;
        if (view.Map != map || !isDue)
            return null;
        _nextMicros = now.MonotonicMicros + StepMicros;
        _healer.Observe(map, view.IsAlive, now);
        long delayMicros = _node.Options.SelfHealAfterMs * Instant.MicrosPerMs;
        // Only the driver acts on an outage. It is the first live one of the nodes that vote on the cluster map.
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
