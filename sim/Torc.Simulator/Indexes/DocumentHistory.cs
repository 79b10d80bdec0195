namespace Torc.Simulator.Indexes;

/// <summary>The writes of one document, which one client makes one after the other. Each has a number of its own, or is a delete.</summary>
internal sealed class DocumentHistory(string key)
{
    /// <summary>In the place of a number: the document is not there.</summary>
    public const long Absent = 0;

    private const long Never = long.MaxValue;

    /// <summary>One whose outcome is not known may show at any time.</summary>
    private readonly List<(long Number, long AcknowledgedMicros)> _writes = [(Absent, -1)];

    public string Key => key;

    public void Begin(long number) => _writes.Add((number, Never));

    public void OnAcknowledged(long nowMicros) => _writes[^1] = (_writes[^1].Number, nowMicros);

    public void OnRefused() => _writes.RemoveAt(_writes.Count - 1);

    /// <summary>What a query may show that began at some time and ends now: the last write that was acknowledged before it, and all that were not.</summary>
    public HashSet<long> PossibleSince(long micros) =>
        [_writes.FindLast(write => write.AcknowledgedMicros < micros).Number, .. _writes.Where(write => write.AcknowledgedMicros >= micros).Select(static write => write.Number)];
}
