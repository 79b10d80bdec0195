namespace Torc.Core.Repair;

/// <summary>
/// The GC watermarks that apply to an anti-entropy exchange. A GC watermark is the timestamp up to which a replica may
/// have collected its tombstones. Comparing watermarks keeps replicas that collected at different times from
/// resurrecting tombstones or deleted rows on each other. This applies only to user rows, because other rows are never
/// collected.
/// </summary>
/// <param name="Own">
/// The pulling replica's watermark. A row that it lacks at or below this timestamp has been deleted.
/// </param>
/// <param name="PeerProvenLiveUpTo">
/// The timestamp up to which the peer's rows are known not to have been deleted, or 0 if the peer is catching up.
/// </param>
/// <param name="PruneBelow">
/// The peer's watermark if the local replica is catching up from an in-sync peer, and otherwise 0. Data at or below it
/// that only the local replica has belongs to a deleted row whose tombstone was collected.
/// </param>
public readonly record struct ExchangeWatermarks(ulong Own, ulong PeerProvenLiveUpTo, ulong PruneBelow)
{
    /// <summary>
    /// Locally missing rows at or below this timestamp are not accepted from the peer, because the peer may have missed
    /// their deletes. If this is 0, rows of any age are accepted.
    /// </summary>
    public ulong UntrustedBelow => PeerProvenLiveUpTo >= Own ? 0 : Own;

    /// <summary>Whether tombstones at or below the watermark are fetched too, because they may be evictions.</summary>
    public bool CopiesOldTombstones { get; init; }

    /// <summary>Whether to skip a row that the peer has and the local replica lacks.</summary>
    public bool Skips(in RangeEntry theirs) => theirs.MaxVersion.Stamp <= Own && (UntrustedBelow != 0
        || (!CopiesOldTombstones && theirs.Digest == Torc.Core.Rows.RowView.Tombstone(theirs.MaxVersion).Digest));
}
