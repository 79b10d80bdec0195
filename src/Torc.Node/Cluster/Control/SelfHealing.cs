using Torc.Core.Healing;
using Torc.Core.Maps;

namespace Torc.Node.Cluster.Control;

/// <summary>Runs this node's <see cref="SelfHealer"/> in the turns of the control plane.</summary>
public sealed class SelfHealing
{
    private const long StepMicros = 1_000_000;

    private readonly TorcNode _node;
    private readonly SelfHealer _healer = new();
    private volatile HealingStatus _status = HealingStatus.Idle;
    private long _nextMicros;

    internal SelfHealing(TorcNode node) => _node = node;

    /// <summary>Set by the host before the node starts. Self-healing is off without it.</summary>
    public IMachineCheck? Check { get; set; }

    /// <summary>Thread-safe.</summary>
    public HealingStatus Status => _status;

    /// <summary>Members may have come and gone while this node was paused, so all delays start again.</summary>
    internal void OnResumed() => _healer.Reset();

    /// <summary>Returns the map that should follow the one in use, or null.</summary>
    internal ClusterMap? Step(ClusterMap map, ChangeDriver.IReports reports, Instant now)
    {
        ClusterView view = _node.View;
        if (view.Map != map || _node.Scaling is not { } scaling)
            return null;
        ClusterMap? next = null;
        if (view.Peers.All(static peer => peer.IsAlive))
        {
            _healer.Reset();
        }
        else if (now.MonotonicMicros >= _nextMicros)
        {
            _nextMicros = now.MonotonicMicros + StepMicros;
            long delayMicros = _node.Options.SelfHealAfterMs * Instant.MicrosPerMs;
            bool acts = delayMicros > 0 && ChangeDriver.IsDriver(map, view.Self, reports);
            next = _healer.Step(scaling.Observe(view, now), delayMicros, acts ? Check : null);
        }
        _status = _healer.Status;
        return next;
    }
}
