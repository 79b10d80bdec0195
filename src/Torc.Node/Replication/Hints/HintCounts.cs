namespace Torc.Node.Replication.Hints;

/// <summary>
/// The bytes of a shard's hints, by target. A corrupt hint reveals neither its target nor its size, so the bytes are
/// also counted by partition, and a partition's counts are cleared when its last record is gone. A hint is a write that
/// is kept for a replica that was down, its target.
/// </summary>
internal sealed class HintCounts
{
    private readonly SortedDictionary<ushort, long> _byTarget = [];
    private readonly Dictionary<ushort, SortedDictionary<ushort, long>> _byPartition = [];

    public IReadOnlyDictionary<ushort, long> ByTarget => _byTarget;

    public ICollection<ushort>? TargetsIn(ushort partition) => _byPartition.GetValueOrDefault(partition)?.Keys;

    public void Add(ushort partition, ushort target, long bytes)
    {
        if (!_byPartition.TryGetValue(partition, out SortedDictionary<ushort, long>? targets))
            _byPartition.Add(partition, targets = []);
        // A hint that was unreadable at startup may be delivered without having been counted.
        bytes = Math.Max(bytes, -targets.GetValueOrDefault(target));
        Add(targets, target, bytes);
        Add(_byTarget, target, bytes);
    }

    public void Clear(ushort partition)
    {
        if (!_byPartition.Remove(partition, out SortedDictionary<ushort, long>? targets))
            return;
        foreach ((ushort target, long bytes) in targets)
            Add(_byTarget, target, -bytes);
    }

    private static void Add(SortedDictionary<ushort, long> counts, ushort target, long bytes)
    {
        long sum = counts.GetValueOrDefault(target) + bytes;
        if (sum > 0)
            counts[target] = sum;
        else
            counts.Remove(target);
    }
}
