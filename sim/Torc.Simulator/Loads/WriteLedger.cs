using System.Globalization;

namespace Torc.Simulator.Loads;

/// <summary>
/// What a load wrote, in little memory, to judge its reads by. Each SET writes its own number. A read may show any write of its key but one that
/// was acknowledged before another acknowledged one began, when that other one was acknowledged before the read began. A counter has at least what was
/// acknowledged before the read began, and at most what was sent.
/// </summary>
internal sealed class WriteLedger
{
    private const long Never = long.MaxValue;
    private readonly List<long> _acknowledgedMicros = [];
    private readonly SortedDictionary<string, long> _lastBegunMicros = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, (long Acknowledged, long Sent)> _counters = new(StringComparer.Ordinal);

    /// <summary>Those with an acknowledged SET, and the counters.</summary>
    public IEnumerable<string> Keys => _lastBegunMicros.Keys.Concat(_counters.Keys);

    /// <summary>The number that a new SET writes.</summary>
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

    /// <summary>A read begins. The result says of the value that it shows, or of null for none, whether it may.</summary>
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
