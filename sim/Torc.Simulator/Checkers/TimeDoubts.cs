namespace Torc.Simulator.Checkers;

/// <summary>
/// Records when nodes were unsure of the time. They then expire keys late on purpose, which <see cref="ExpiryChecker"/>
/// must allow, but only for that period and by no more than the doubt.
/// </summary>
public sealed class TimeDoubts
{
    private readonly List<Period> _periods = [];
    private readonly Dictionary<int, Period> _open = [];

    /// <summary>Records a node's state from now on.</summary>
    /// <param name="node">The node.</param>
    /// <param name="atMicros">The true time.</param>
    /// <param name="doubtMs">
    /// The width of the range in which the node knows the time to be, or <see cref="int.MaxValue"/> if it does not
    /// know.
    /// </param>
    /// <param name="lagMs">How far the start of that range is behind the true time.</param>
    /// <param name="isAlone">Whether the node has no peer, and so can only serve reads of a single replica.</param>
    public void Record(int node, long atMicros, long doubtMs, long lagMs, bool isAlone)
    {
        if (_open.Remove(node, out Period? last))
            last.EndMicros = atMicros;
        if (doubtMs > 0)
            _periods.Add(_open[node] = new Period(atMicros, doubtMs, lagMs, isAlone));
    }

    /// <summary>Returns how late a key may expire for a read, given the error of the clocks themselves.</summary>
    public long LatenessMsMax(Operation read, bool needsPeer, long clockErrorMs) => _periods
        .Where(period => period.StartMicros <= read.CompletedMicros && period.EndMicros >= read.InvokedMicros
            && !(period.IsAlone && needsPeer))
        .Select(period => Math.Min(period.LagMs, clockErrorMs + period.DoubtMs))
        .Append(clockErrorMs)
        .Max();

    private sealed record Period(long StartMicros, long DoubtMs, long LagMs, bool IsAlone)
    {
        public long EndMicros { get; set; } = long.MaxValue;
    }
}
