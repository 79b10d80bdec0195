namespace Torc.Core.Scaling;

/// <summary>
/// The mean load during one time interval of each node that reported throughout it, ordered by node ID.
/// </summary>
/// <param name="WasHealthy">Whether all members reported their load and were in sync.</param>
internal sealed record LoadSlice(IReadOnlyList<KeyValuePair<ushort, NodeLoad>> Nodes, bool WasHealthy)
{
    /// <summary>
    /// The mean of the nodes' p99 latencies, weighted by request rate. The maximum over many nodes would be mostly
    /// noise.
    /// </summary>
    public double P99Micros =>
        Nodes.Sum(static node => node.Value.P99Micros * node.Value.RequestsPerSecond)
        / Math.Max(Nodes.Sum(static node => node.Value.RequestsPerSecond), double.Epsilon);

    public KeyValuePair<ushort, NodeLoad> Slowest => Nodes.MaxBy(static node => node.Value.P99Micros);

    /// <summary>Averages consecutive slices, for the nodes that appear in the last slice.</summary>
    public static LoadSlice Mean(IReadOnlyList<LoadSlice> slices) => new(
        [.. slices[^1].Nodes.Select(node => KeyValuePair.Create(node.Key, NodeLoad.Mean(
            [.. slices.SelectMany(static slice => slice.Nodes)
            .Where(other => other.Key == node.Key)
            .Select(static other => other.Value)])))],
        slices.All(static slice => slice.WasHealthy));
}

/// <summary>
/// The load since the last topology change, covering at most one autoscaling cool-down period. Every member keeps a
/// history, so that a member that takes over autoscaling has the same data as its predecessor. The history is empty
/// after a change or a restart, and must fill before the autoscaler acts. This implements the cool-down without relying
/// on another node's clock.
/// </summary>
internal sealed class LoadHistory
{
    /// <summary>
    /// The number of consecutive slices in which a condition must hold before it is not considered noise.
    /// </summary>
    public const int RecentSlices = 3;

    /// <summary>
    /// The approximate number of slices during which a restarting node causes extra load on the others.
    /// </summary>
    private const int DisturbedSlices = 7;

    private const int SlicesInCoolDown = 15;
    private const long SliceMicrosMin = 1_000_000;

    private readonly List<LoadSlice> _slices = [];
    private readonly SortedDictionary<ushort, List<NodeLoad>> _open = [];
    private long _coolDownMicros;
    private long? _openedMicros;
    private int _samples;
    private bool _isHealthy = true;

    /// <summary>The finished slices, oldest first.</summary>
    public IReadOnlyList<LoadSlice> Slices => _slices;

    public IReadOnlyList<LoadSlice> Recent => _slices[^RecentSlices..];

    public bool HasRecent => _slices.Count >= RecentSlices;

    /// <summary>
    /// Whether a condition has held long enough to justify adding nodes. It must hold for longer if a node was recently
    /// down or catching up.
    /// </summary>
    public bool IsSustained(Func<LoadSlice, bool> condition)
    {
        int needed = _slices.TakeLast(DisturbedSlices).All(static slice => slice.WasHealthy) ? RecentSlices : Math.Min(DisturbedSlices, SlicesMax);
        return _slices.Count >= needed && _slices.TakeLast(needed).All(condition);
    }

    /// <summary>Whether the history covers a whole cool-down period.</summary>
    public bool CoversCoolDown => _slices.Count >= SlicesMax;

    private long SliceMicros => Math.Max(_coolDownMicros / SlicesInCoolDown, SliceMicrosMin);

    private int SlicesMax => Math.Clamp((int)(_coolDownMicros / SliceMicros), RecentSlices, SlicesInCoolDown);

    /// <summary>Adds a sample. Returns true if the sample finished a slice.</summary>
    public bool Add(IEnumerable<KeyValuePair<ushort, NodeLoad>> loads, bool isHealthy, long coolDownMicros, long nowMicros)
    {
        if (coolDownMicros != _coolDownMicros)
            Clear();
        _coolDownMicros = coolDownMicros;
        _openedMicros ??= nowMicros;
        _samples++;
        _isHealthy &= isHealthy;
        foreach ((ushort node, NodeLoad load) in loads)
        {
            if (!_open.TryGetValue(node, out List<NodeLoad>? samples))
                _open[node] = samples = [];
            samples.Add(load);
        }
        if (nowMicros - _openedMicros < SliceMicros)
            return false;
        var slice = new LoadSlice(
            [.. _open.Where(node => node.Value.Count == _samples)
            .Select(static node => KeyValuePair.Create(node.Key, NodeLoad.Mean(node.Value)))],
            _isHealthy);
        if (slice.Nodes.Count == 0)
            _slices.Clear();
        else
            _slices.Add(slice);
        if (_slices.Count > SlicesMax)
            _slices.RemoveAt(0);
        Open(nowMicros);
        return true;
    }

    public void Clear()
    {
        _slices.Clear();
        Open(null);
    }

    private void Open(long? nowMicros)
    {
        _open.Clear();
        (_openedMicros, _samples, _isHealthy) = (nowMicros, 0, true);
    }
}
