using System.Globalization;

namespace Torc.Simulator.Loads;

/// <summary>
/// A compact record of a load's writes, against which its reads are checked. Each SET writes a unique number. A read
/// must not return write A if A was acknowledged before write B began, and B was acknowledged before the read began. A
/// counter must be at least the number of increments that were acknowledged before the read began, and at most the
/// number that were sent.
/// </summary>
internal sealed class WriteLedger
{
    private const long Never = long.MaxValue;
    private readonly List<long> _acknowledgedMicros = [];
    private readonly SortedDictionary<string, long> _lastBegunMicros = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (long Acknowledged, long Sent)> _counters = new(StringComparer.Ordinal);

    /// <summary>The keys that have an acknowledged SET, and all counters.</summary>
    public IEnumerable<string> Keys => _lastBegunMicros.Keys.Concat(_counters.Keys);

    /// <summary>Registers a new SET, and returns the number for it to write.</summary>
    public int BeginWrite()
    {
        _acknowledgedMicros.Add(Never);
        return _acknowledgedMicros.Count - 1;
    }

    public void OnWritten(string key, int write, long begunMicros, long nowMicros)
    {
        _acknowledgedMicros[write] = nowMicros;
        _lastBegunMicros[key] = Math.Max(begunMicros, _lastBegunMicros.GetValueOrDefault(key));
    }

    public void BeginIncrement(string key) => Count(key, acknowledged: 0, sent: 1);

    public void OnIncremented(string key) => Count(key, acknowledged: 1, sent: 0);

    /// <summary>
    /// Call this when a read begins. Returns a predicate that checks whether the read's result (null for nil) is valid.
    /// </summary>
    public Predicate<string?> BeginRead(string key)
    {
        if (_counters.TryGetValue(key, out (long Acknowledged, long Sent) before))
            return value => NumberOf(value ?? "0") >= before.Acknowledged && NumberOf(value ?? "0") <= _counters[key].Sent;
        if (!_lastBegunMicros.TryGetValue(key, out long begunMicros))
            return static _ => true;
        return value => value is not null && _acknowledgedMicros[NumberOf(value)] >= begunMicros;
    }

    private static int NumberOf(string value) => int.Parse(value, CultureInfo.InvariantCulture);

    private void Count(string key, int acknowledged, int sent)
    {
        (long Acknowledged, long Sent) before = _counters.GetValueOrDefault(key);
        _counters[key] = (before.Acknowledged + acknowledged, before.Sent + sent);
    }
}
