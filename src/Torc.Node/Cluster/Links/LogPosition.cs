namespace Torc.Node.Cluster.Links;

/// <summary>
/// How far a node's log, summed over its shards, had advanced in one run: <c>birth u64 | incarnation u64 | offset
/// i64</c>. Peers remember it in order to detect a rolled-back data directory (<c>LogPositions</c>).
/// </summary>
/// <param name="Birth">The random ID of the data directory, or 0 if the position is unknown.</param>
/// <param name="Incarnation">The ID of the run, which is new at each start of the process.</param>
/// <param name="Offset">
/// The sum of the shards' log offsets. Records before it may have been acknowledged, and survive any crash that the
/// node's durability setting covers.
/// </param>
public readonly record struct LogPosition(ulong Birth, ulong Incarnation, long Offset)
{
    /// <summary>
    /// Whether the sender of a handshake greeting has lost the end of its log: it reported this position before a
    /// restart, but recovered a shorter log afterward.
    /// </summary>
    public bool IsBeyondLogOf(PeerGreeting greeting) => Birth == greeting.Birth && Incarnation != greeting.Incarnation
        && Offset > greeting.Runs.OffsetRecoveredAfter(Incarnation);

    /// <summary>
    /// Returns the special position that tells a node that another process with a copy of its data directory has
    /// replaced it. No log reaches this offset, so an older release that does not recognize it assumes that its log was
    /// rolled back.
    /// </summary>
    public static LogPosition ReplacedBy(KnownRuns other) => new(other.Birth, other.Current, long.MaxValue);

    public bool IndicatesReplacement(PeerGreeting greeting) =>
        Birth == greeting.Birth && Incarnation != greeting.Incarnation && Offset == long.MaxValue;

    public void Encode(ByteWriter to)
    {
        to.WriteUInt64(Birth);
        to.WriteUInt64(Incarnation);
        to.WriteInt64(Offset);
    }

    public static LogPosition Decode(ref ByteReader from) => new(from.ReadUInt64(), from.ReadUInt64(), from.ReadInt64());
}
