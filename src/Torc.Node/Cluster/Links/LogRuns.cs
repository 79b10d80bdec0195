namespace Torc.Node.Cluster.Links;

/// <summary>
/// One run of a node, from a start of the process to its end: <c>incarnation u64 | recovered offset i64</c>.
/// </summary>
/// <param name="Incarnation">The ID of the run.</param>
/// <param name="RecoveredOffset">The offset at which the log ended when the run started.</param>
public readonly record struct LogRun(ulong Incarnation, long RecoveredOffset)
{
    public const int Bytes = 16;

    public void Encode(ByteWriter to)
    {
        to.WriteUInt64(Incarnation);
        to.WriteInt64(RecoveredOffset);
    }

    public static LogRun Decode(ref ByteReader from) => new(from.ReadUInt64(), from.ReadInt64());
}

/// <summary>
/// A node's recent runs, as recorded in its log, with the current run last. They reveal a log that was rolled back, for
/// example by restoring an old copy of the disk. Each run reports its log offset to its peers
/// (<see cref="LogPosition"/>), so a peer notices if a run that it remembers is missing here, or if the next run found
/// a shorter log than was reported. Runs that ended before they reported anything are left out.
/// </summary>
public sealed class LogRuns : IEquatable<LogRuns>
{
    public const int CountMax = 16;

    private readonly LogRun[] _runs;

    /// <param name="runs">Oldest first, at least one and at most <see cref="CountMax"/>.</param>
    public LogRuns(params ReadOnlySpan<LogRun> runs)
    {
        Check.That(runs.Length is > 0 and <= CountMax);
        _runs = runs.ToArray();
    }

    public LogRun Newest => _runs[^1];

    /// <summary>All but the newest, oldest first.</summary>
    public ReadOnlySpan<LogRun> Earlier => _runs.AsSpan(0, _runs.Length - 1);

    /// <summary>
    /// Returns these runs followed by a new run. If the list is full, the two oldest runs merge into one entry with ID
    /// 0 and the older offset. A peer that last heard from either run then errs on the safe side, and assumes a
    /// rollback.
    /// </summary>
    public LogRuns Append(LogRun run) => _runs.Length < CountMax
        ? new([.. _runs, run])
        : new([_runs[0] with { Incarnation = 0 }, .. _runs[2..], run]);

    /// <summary>
    /// Replaces the newest run, which never reported a position, with its successor. No peer will ask about the
    /// replaced run, and its recovered offset carries over to the successor.
    /// </summary>
    public LogRuns ReplaceNewest(ulong incarnation) => new([.. Earlier, Newest with { Incarnation = incarnation }]);

    /// <summary>
    /// Returns how much of a run's log survived, which is the offset that the next run recovered. An unknown run
    /// predates this list or was dropped from it, so the result is then the offset of the oldest entry.
    /// </summary>
    public long OffsetRecoveredAfter(ulong incarnation)
    {
        for (int index = 0; index + 1 < _runs.Length; index++)
        {
            if (_runs[index].Incarnation == incarnation)
                return _runs[index + 1].RecoveredOffset;
        }
        return _runs[0].RecoveredOffset;
    }

    /// <summary>
    /// Combines the logs of a node's shards: it keeps the runs that all logs record, and sums their recovered offsets.
    /// A run that is missing from some log never reported a position.
    /// </summary>
    public static LogRuns Sum(params ReadOnlySpan<LogRuns> logs)
    {
        var runs = new List<LogRun>();
        ulong? before = null;
        foreach (LogRun run in logs[0]._runs)
        {
            long recovered = 0;
            bool isKnown = true;
            foreach (LogRuns log in logs)
            {
                recovered += before is null ? log._runs[0].RecoveredOffset : log.OffsetRecoveredAfter(before.Value);
                isKnown &= Array.Exists(log._runs, other => other.Incarnation == run.Incarnation);
            }
            if (!isKnown)
                continue;
            runs.Add(run with { RecoveredOffset = recovered });
            before = run.Incarnation;
        }
        return new LogRuns([.. runs]);
    }

    /// <summary>
    /// Returns the same runs with all offsets set to 0, so that they add nothing to a <see cref="Sum"/>.
    /// </summary>
    public LogRuns WithoutOffsets() => new([.. _runs.Select(static run => run with { RecoveredOffset = 0 })]);

    public bool Equals(LogRuns? other) => other is not null && _runs.AsSpan().SequenceEqual(other._runs);

    public override bool Equals(object? obj) => Equals(obj as LogRuns);

    public override int GetHashCode() => Newest.GetHashCode();
}
