namespace Torc.Simulator.Indexes;

/// <summary>
/// The writes of one indexed document, which a single client makes sequentially. Each write stores a unique number, or
/// deletes the document.
/// </summary>
internal sealed class DocumentHistory(string key)
{
    /// <summary>The write number that stands for a missing or deleted document.</summary>
    public const long Absent = 0;

    private const long Never = long.MaxValue;

    /// <summary>
    /// The writes in order. A write with an unknown outcome is never acknowledged, and may become visible at any time.
    /// </summary>
    private readonly List<(long Number, long AcknowledgedMicros)> _writes = [(Absent, -1)];

    public string Key => key;

    public void Begin(long number) => _writes.Add((number, Never));

    public void OnAcknowledged(long nowMicros) => _writes[^1] = (_writes[^1].Number, nowMicros);

    public void OnRefused() => _writes.RemoveAt(_writes.Count - 1);

    /// <summary>
    /// Returns the write numbers that a query may see if it began at the given time and ends now: the last write that
    /// was acknowledged before it began, and every write that was not acknowledged by then.
    /// </summary>
    public HashSet<long> PossibleSince(long micros) =>
        [_writes.FindLast(write => write.AcknowledgedMicros < micros).Number,
            .. _writes.Where(write => write.AcknowledgedMicros >= micros).Select(static write => write.Number)];
}
