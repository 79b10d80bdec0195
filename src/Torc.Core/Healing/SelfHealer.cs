// Gives up a node that is permanently lost, so that its keys get all their replicas back without an operator.
//
// Silence never decides, because a node that is cut off is as silent as a dead one. A node is given up only when:
//   1. No member has heard from it for the configured delay.
//   2. HealingRules finds that the remaining replicas are safe.
//   3. The IMachineCheck confirms that its machine is gone, and 1 and 2 still hold afterward.
//
// Every member keeps the times, but only the driver of cluster changes asks the check and proposes a map. The map is
// the one that 'torc remove' or 'torc replace' would propose, so two nodes that both act cannot both succeed.

using Torc.Core.Maps;
using Torc.Core.Scaling;

namespace Torc.Core.Healing;

/// <param name="DownSeconds">For how long this node has not heard from the member that has been down longest.</param>
/// <param name="Plan">What self-healing does or waits for, as a sentence. Empty if this node does not run it.</param>
public sealed record HealingStatus(long DownSeconds, string Plan)
{
    public static HealingStatus Idle { get; } = new(0, "");
}

public sealed class SelfHealer
{
    private const long MicrosPerSecond = 1_000_000;

    /// <summary>The time from an answer of the check until it is asked again. An older answer is not used.</summary>
    private const long AnswerLifetimeMicros = 30 * MicrosPerSecond;

    private readonly SortedDictionary<ushort, long> _downSinceMicros = [];
    private long _lastChangeMicros = long.MinValue;
    private MachineInquiry? _inquiry;
    private long _lastUnansweredMicros;

    public HealingStatus Status { get; private set; } = HealingStatus.Idle;

    /// <summary>Forgets all times. Call it while every member is alive, and after this node was paused.</summary>
    public void Reset()
    {
        _downSinceMicros.Clear();
        _inquiry = null;
        Status = HealingStatus.Idle;
    }

    /// <summary>Returns the map to propose, or null.</summary>
    /// <param name="cluster">What this node sees.</param>
    /// <param name="delayMicros">How long a node must have been down.</param>
    /// <param name="check">Null if self-healing is off, or if another node is the driver.</param>
    public ClusterMap? Step(ClusterSnapshot cluster, long delayMicros, IMachineCheck? check)
    {
        long now = cluster.Now.MonotonicMicros;
        Observe(cluster);
        if (_downSinceMicros.Count == 0)
        {
            Reset();
            return null;
        }
        (ushort dead, long sinceMicros) = _downSinceMicros.MinBy(static down => down.Value);
        // Each change restarts the delay, so that an operator who cancels a removal has time to act.
        long waitMicros = Math.Max(sinceMicros, _lastChangeMicros) + delayMicros - now;
        (ClusterMap? next, string plan) = check is null ? (null, "") : Decide(cluster, dead, waitMicros, check);
        Status = new HealingStatus((now - sinceMicros) / MicrosPerSecond, plan);
        return next;
    }

    private void Observe(ClusterSnapshot cluster)
    {
        long now = cluster.Now.MonotonicMicros;
        if (cluster.Map.IsChanging)
            _lastChangeMicros = now;
        ushort[] down =
        [
            .. cluster.Members
                .Where(member => !member.IsAlive && cluster.Map.NodeOf(member.Id)!.State != NodeState.Gone)
                .Select(static member => member.Id),
        ];
        foreach (ushort node in _downSinceMicros.Keys.Except(down).ToArray())
            _downSinceMicros.Remove(node);
        foreach (ushort node in down)
            _downSinceMicros.TryAdd(node, now);
        if (_inquiry is not null && !down.Contains(_inquiry.Node.Id))
            _inquiry = null;
    }

    private (ClusterMap? Next, string Plan) Decide(
        ClusterSnapshot cluster, ushort dead, long waitMicros, IMachineCheck check)
    {
        HealingPlan plan = HealingRules.Plan(cluster, dead, check.RebuildsInPlace);
        if (plan is not HealingPlan.Ready ready)
            return (null, $"Self-healing cannot act, because {((HealingPlan.Blocked)plan).Why}.");
        if (waitMicros > 0)
        {
            long seconds = (waitMicros + MicrosPerSecond - 1) / MicrosPerSecond;
            return (null, $"In {seconds} s, self-healing will {ready.Action} if its machine is gone.");
        }
        return Ask(check, cluster.Map.NodeOf(dead)!, cluster.Now) switch
        {
            MachineState.Gone => (ready.First, $"The machine is gone, so self-healing will {ready.Action}."),
            MachineState.NotConfirmed => (null,
                "Self-healing is waiting, because its check has not confirmed that the machine is gone."),
            _ => (null, "Self-healing is checking whether the machine is gone."),
        };
    }

    private MachineState Ask(IMachineCheck check, NodeInfo node, Instant now)
    {
        bool isCurrent = _inquiry is not null && _inquiry.Node == node
            && (_inquiry.State == MachineState.Unknown
                || now.MonotonicMicros - _lastUnansweredMicros < AnswerLifetimeMicros);
        if (!isCurrent)
        {
            _inquiry = new MachineInquiry(node);
            check.Begin(_inquiry);
        }
        MachineState state = _inquiry!.State;
        if (!isCurrent || state == MachineState.Unknown)
            _lastUnansweredMicros = now.MonotonicMicros;
        return state;
    }
}
