namespace Torc.Core.Scaling;

/// <summary>The mean load of each node that reported throughout some time, in order of id.</summary>
/// <param name="WasWhole">All members reported, and their copies counted.</param>
internal sealed record LoadSlice(IReadOnlyList<KeyValuePair<ushort, NodeLoad>> Nodes, bool WasWhole)
{
    /// <summary>The nodes' own, each as much as it has requests. The worst of many would mostly be chance.</summary>
    public double P99Micros => Nodes.Sum(static node => node.Value.P99Micros * node.Value.RequestsPerSecond) / Math.Max(Nodes.Sum(static node => node.Value.RequestsPerSecond), double.Epsilon);

    public KeyValuePair<ushort, NodeLoad> Slowest => Nodes.MaxBy(static node => node.Value.P99Micros);

    /// <summary>Of consecutive slices, for the nodes of the last.</summary>
    public static LoadSlice Mean(IReadOnlyList<LoadSlice> slices) => new(
        [.. slices[^1].Nodes.Select(node => KeyValuePair.Create(node.Key, NodeLoad.Mean([.. slices.SelectMany(static slice => slice.Nodes).Where(other => other.Key == node.Key).Select(static other => other.Value)])))],
        slices.All(static slice => slice.WasWhole));
}

/// <summary>
/// The load since the cluster last changed, over one cool-down at most. Every member keeps it, so that a new controller knows what the last one knew. After
/// a change or a start it is empty, and has to fill before anything is decided: that is the cool-down, and no clock of another node is needed for it.
/// </summary>
internal sealed class LoadHistory
{
    /// <summary>What holds in so many slices in a row is no accident.</summary>
    public const int RecentSlices = 3;

    /// <summary>A node that restarts makes work for the others for about so long.</summary>
    private const int DisturbedSlices = 7;

    private const int SlicesInCoolDown = 15;
    private const long SliceMicrosMin = 1_000_000;

    private readonly List<LoadSlice> _slices = [];
    private readonly SortedDictionary<ushort, List<NodeLoad>> _open = [];
    private long _coolDownMicros;
    private long? _openedMicros;
    private int _samples;
    private bool _isWhole = true;

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<LoadSlice> Slices => _slices;

    public IReadOnlyList<LoadSlice> Recent => _slices[^RecentSlices..];

    public bool HasRecent => _slices.Count >= RecentSlices;

    /// <summary>Whether something has held for long enough to bring nodes: recently, and for longer when a node was down or catching up.</summary>
    public bool HasLasted(Func<LoadSlice, bool> holds)
    {
        int needed = _slices.TakeLast(DisturbedSlices).All(static slice => slice.WasWhole) ? RecentSlices : Math.Min(DisturbedSlices, SlicesMax);
        return _slices.Count >= needed && _slices.TakeLast(needed).All(holds);
    }

    /// <summary>It covers a whole cool-down.</summary>
    public bool IsFull => _slices.Count >= SlicesMax;

    private long SliceMicros => Math.Max(_coolDownMicros / SlicesInCoolDown, SliceMicrosMin);

    private int SlicesMax => Math.Clamp((int)(_coolDownMicros / SliceMicros), RecentSlices, SlicesInCoolDown);

    /// <summary>Takes a sample. True when it ended a slice.</summary>
    public bool Add(IEnumerable<KeyValuePair<ushort, NodeLoad>> loads, bool isWhole, long coolDownMicros, long nowMicros)
    {
        if (coolDownMicros != _coolDownMicros)
            Clear();
        _coolDownMicros = coolDownMicros;
        _openedMicros ??= nowMicros;
        _samples++;
        _isWhole &= isWhole;
        foreach ((ushort node, NodeLoad load) in loads)
        {
            if (!_open.TryGetValue(node, out List<NodeLoad>? samples))
                _open[node] = samples = [];
            samples.Add(load);
        }
        if (nowMicros - _openedMicros < SliceMicros)
            return false;
        var slice = new LoadSlice([.. _open.Where(node => node.Value.Count == _samples).Select(static node => KeyValuePair.Create(node.Key, NodeLoad.Mean(node.Value)))], _isWhole);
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
        (_openedMicros, _samples, _isWhole) = (nowMicros, 0, true);
    }
}
