namespace Torc.Core.Scaling;

/// <summary>
/// Decides when the autoscaler cancels its own rebalance. Only one change runs at a time, so a rebalance blocks
/// self-healing and scaling, and it cannot finish while a node that should receive replicas is down.
/// </summary>
internal sealed class RebalanceMonitor
{
    /// <summary>How long a node may be down before the rebalance is canceled. This allows for a restart.</summary>
    private const long DownMicrosMax = 60_000_000;

    private readonly LoadHistory _history = new(); // the nodes' mean load in consecutive time slices
    private Dictionary<ushort, long> _downSinceMicros = [];

    /// <summary>Takes a sample. Returns the reason to cancel the rebalance, or null to let it continue.</summary>
    public string? Observe(ClusterSnapshot snapshot, ScalingPolicy policy)
    {
        long now = snapshot.Now.MonotonicMicros;
        _history.Add(snapshot.Loads(), isHealthy: true, policy.CoolDownMicros, now);
        _downSinceMicros = snapshot.Members.Where(static member => !member.IsAlive)
            .ToDictionary(static member => member.Id, member => _downSinceMicros.GetValueOrDefault(member.Id, now));
        ushort[] dead = [.. _downSinceMicros.Keys.Where(node => now - _downSinceMicros[node] >= DownMicrosMax).Order()];
        if (dead.Length > 0)
            return $"{ScalingWords.NodeListText(dead)} stayed down";
        return _history.IsSustained(slice => IsOverloaded(slice, policy)) ? "the cluster is overloaded" : null;
    }

    private static bool IsOverloaded(LoadSlice slice, ScalingPolicy policy)
    {
        Resource[] resources = [Resource.Cpu(policy), Resource.Memory, Resource.Disk];
        return slice.P99Micros > policy.P99GoalMs * Instant.MicrosPerMs
            || Array.Exists(resources, resource => resource.Mean(slice) > resource.Limit);
    }
}
