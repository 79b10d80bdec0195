// Gives up a node that is permanently lost, so that its keys get all their replicas back without an operator.
//
// Silence alone is not enough, because a node that is cut off is as silent as a dead one. A node is given up only when:
//   1. No member has heard from it for the configured delay.
//   2. HealingRules finds that the remaining replicas are safe.
//   3. The IMachineCheck confirms that its machine is gone. The inquiry is revoked as soon as 1 or 2 no longer holds.
//
// Every member tracks the outage times, but only the node that drives cluster changes runs the check and proposes a
// map. The map is the one that 'torc remove' or 'torc replace' would propose, so two nodes that both act cannot both
// succeed.

using Torc.Core.Maps;
using Torc.Core.Scaling;

namespace Torc.Core.Healing;

/// <param name="DownSeconds">For how long this node has not heard from the member that has been down longest.</param>
/// <param name="Plan">What self-healing does or waits for, as a sentence. Empty if this node does not run it.</param>
public sealed record HealingStatus(long DownSeconds, string Plan)
{
    public static HealingStatus Idle { get; } = new(0, "");
}

/// <summary>Call <see cref="Observe"/> about once a second, and then <see cref="Decide"/> or <see cref="RevokeInquiry"/>.</summary>
public sealed class SelfHealer
{
    private const long MicrosPerSecond = 1_000_000;

    /// <summary>How long an answer of the machine check stays valid. After that, the check runs again.</summary>
    private const long AnswerLifetimeMicros = 30 * MicrosPerSecond;

    /// <summary>A longer gap between observations means that this node was paused, and does not count as waiting.</summary>
    private const long GapMicrosMax = 5 * MicrosPerSecond;

    /// <summary>How long the rules must hold before the check is asked, because nodes return one by one.</summary>
    private const long SettleMicrosMax = 30 * MicrosPerSecond;

    private readonly HealingRules _rules = new();

    /// <summary>How long each member has been down, and how much of that came after the last cluster change.</summary>
    private SortedDictionary<ushort, (long DownMicros, long WaitedMicros)> _outages = [];
    private long _observedMicros;
    private long _settledMicros = long.MinValue;
    private MachineInquiry? _inquiry;
    private long _lastUnansweredMicros;

    public HealingStatus Status { get; private set; } = HealingStatus.Idle;

    public bool HasOutage => _outages.Count > 0;

    public void Observe(ClusterMap map, Func<ushort, bool> isAlive, Instant now)
    {
        long elapsed = now.MonotonicMicros - _observedMicros;
        _observedMicros = now.MonotonicMicros;
        SortedDictionary<ushort, (long, long)> outages = [];
        foreach (NodeInfo node in map.Nodes.Where(node => node.State != NodeState.Gone && !isAlive(node.Id)))
        {
            // Each change restarts the delay, so that an operator who cancels a removal has time to act.
            outages[node.Id] = !_outages.TryGetValue(node.Id, out (long Down, long Waited) known) ? (0, 0)
                : (known.Down + elapsed, map.IsChanging ? 0 : known.Waited + (elapsed > GapMicrosMax ? 0 : elapsed));
        }
        _outages = outages;
        if (elapsed > GapMicrosMax || (_inquiry is not null && !outages.ContainsKey(_inquiry.Node.Id)))
            RevokeInquiry();
        Status = HasOutage
            ? new HealingStatus(_outages.Values.Max(static outage => outage.DownMicros) / MicrosPerSecond, "")
            : HealingStatus.Idle;
    }

    /// <summary>Revokes the inquiry, because this node does not drive cluster changes, or must not act now.</summary>
    public void RevokeInquiry()
    {
        _inquiry?.Revoke();
        _inquiry = null;
    }

    /// <summary>Requires <see cref="HasOutage"/>. Returns the map to propose, or null.</summary>
    /// <param name="cluster">This node's view of the cluster.</param>
    /// <param name="delayMicros">How long a node must have been down.</param>
    /// <param name="check">Confirms the loss.</param>
    public ClusterMap? Decide(ClusterSnapshot cluster, long delayMicros, IMachineCheck check)
    {
        ushort dead = _outages.MaxBy(static outage => outage.Value.DownMicros).Key;
        long waitMicros = delayMicros - _outages[dead].WaitedMicros;
        HealingPlan plan = _rules.Plan(cluster, dead, check.RebuildsInPlace);
        long now = cluster.Now.MonotonicMicros;
        if (plan is not HealingPlan.Ready ready)
        {
            _settledMicros = now + Math.Min(delayMicros, SettleMicrosMax);
            return Wait($"Self-healing cannot act, because {((HealingPlan.Blocked)plan).Why}.");
        }
        waitMicros = Math.Max(waitMicros, Math.Max(_settledMicros, now) - now);
        if (waitMicros > 0)
        {
            long seconds = (waitMicros + MicrosPerSecond - 1) / MicrosPerSecond;
            return Wait($"In {seconds} s, self-healing will {ready.Action} if its machine is gone.");
        }
        MachineState machine = Ask(check, cluster.Map.NodeOf(dead)!, cluster.Now);
        Status = Status with
        {
            Plan = machine switch
            {
                MachineState.Gone => $"The machine is gone, so self-healing will {ready.Action}.",
                MachineState.NotConfirmed =>
                    "Self-healing is waiting, because its check has not confirmed that the machine is gone.",
                _ => "Self-healing is checking whether the machine is gone.",
            },
        };
        return machine == MachineState.Gone ? ready.FirstMap : null;
    }

    private ClusterMap? Wait(string plan)
    {
        RevokeInquiry();
        Status = Status with { Plan = plan };
        return null;
    }

    private MachineState Ask(IMachineCheck check, NodeInfo node, Instant now)
    {
        bool isCurrent = _inquiry is not null && _inquiry.Node == node
            && (_inquiry.State == MachineState.Unknown
                || now.MonotonicMicros - _lastUnansweredMicros < AnswerLifetimeMicros);
        if (!isCurrent)
        {
            RevokeInquiry();
            _inquiry = new MachineInquiry(node);
            check.Begin(_inquiry);
        }
        MachineState state = _inquiry!.State;
        if (!isCurrent || state == MachineState.Unknown)
            _lastUnansweredMicros = now.MonotonicMicros;
        return state;
    }
}
