namespace Torc.Storage;

/// <summary>Corruption or loss of data that was once durable.</summary>
/// <param name="File">The file's name.</param>
/// <param name="Offset">The file offset at which the damage begins.</param>
/// <param name="Description">A human-readable description.</param>
public readonly record struct Damage(string File, long Offset, string Description);

/// <summary>
/// How far a run (one lifetime of the process) had written a log. It is recorded before anything that depends on those
/// writes is acknowledged, in a place that is either current or gone, such as shared memory. A file beside the log
/// would not do, because a power loss could roll it back together with the log.
/// </summary>
/// <param name="Incarnation">The ID of the run.</param>
/// <param name="Offset">Its last <see cref="ShardStore.WrittenOffset"/>.</param>
public readonly record struct WrittenMark(ulong Incarnation, long Offset);

/// <summary>The results of log recovery in <see cref="ShardStore.Open"/>.</summary>
public sealed class RecoveryReport
{
    private readonly List<Damage> _damages = [];

    /// <summary>True when the directory was empty.</summary>
    public bool IsNewLog { get; internal set; }

    /// <summary>The previous run ended with <see cref="ShardStore.CloseClean"/> and a flush.</summary>
    public bool CleanStop { get; internal set; }

    /// <summary>Durability of the previous run; null when there was none.</summary>
    public Durability? PreviousDurability { get; internal set; }

    /// <summary>The log offset at which the previous run began; null when there was none.</summary>
    public long? PreviousRunOffset { get; internal set; }

    /// <summary>
    /// Whether the log provably has every record that the previous run acknowledged: that run stopped cleanly or used
    /// <see cref="Durability.Always"/>, and nothing is damaged. Always false for a new log, because it may replace a
    /// log that was lost.
    /// </summary>
    public bool LogProvedComplete =>
        !IsNewLog && _damages.Count == 0 && (CleanStop || PreviousDurability == Durability.Always);

    /// <summary>The mark that an earlier run left for this log, or null. The host sets it after recovery.</summary>
    public WrittenMark? WrittenMark { get; set; }

    /// <summary>
    /// Whether <see cref="WrittenMark"/> proves that the log has every record that the given run acknowledged, although
    /// the run neither synced each write nor stopped cleanly.
    /// </summary>
    public bool HasAllWritesOf(ulong incarnation) =>
        _damages.Count == 0 && WrittenMark is { } mark && mark.Incarnation == incarnation && EndOffset >= mark.Offset;

    /// <summary>The corruption in data that may have been durable. Undamaged records are still served.</summary>
    public IReadOnlyList<Damage> Damages => _damages;

    /// <summary>A human-readable reason why <see cref="ShardStore.Open"/> failed, or empty if it succeeded.</summary>
    public string Refusal { get; internal set; } = "";

    public int Segments { get; internal set; }

    /// <summary>
    /// The number of segments that were read in full, because they were never sealed or their hint file (stored index)
    /// was missing, stale or damaged.
    /// </summary>
    public int SegmentsScanned { get; internal set; }

    /// <summary>The number of keys in the key directory after recovery.</summary>
    public long Records { get; internal set; }

    /// <summary>The log offset after the last record, or 0 if the log is empty.</summary>
    public long EndOffset { get; internal set; }

    /// <summary>The size of the log, including dead records.</summary>
    public long LogBytes { get; internal set; }

    /// <summary>Bytes after the last complete record above the durable offset: never acknowledged, and cut off.</summary>
    public long TornBytes { get; internal set; }

    /// <summary>Bytes that were read.</summary>
    public long ReadBytes { get; internal set; }

    internal void Add(Damage damage) => _damages.Add(damage);
}
