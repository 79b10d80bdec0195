namespace Torc.Core.Repair;

/// <summary>
/// A replica's durable progress in agreeing on its partition's GC watermark, the timestamp up to which tombstones may
/// be collected. All three values are hybrid clock timestamps, and apply to versions at or below them.
/// </summary>
/// <param name="GcWatermark">
/// The GC watermark in effect. A row that the replica lacks at or below it has been deleted. It only rises, except when
/// <see cref="ResetAfterDataLoss"/> resets it to 0.
/// </param>
/// <param name="MergedUpTo">
/// After all nodes had closed this timestamp (see <paramref name="ClosedUpTo"/>), the replica pulled from the other
/// replicas, so it holds all that they had up to it. It is reset to 0 when the replica falls out of sync.
/// </param>
/// <param name="ClosedUpTo">
/// This node no longer issues timestamps at or below this one, and stores no hints that old.
/// </param>
/// <remarks>
/// A watermark is agreed in three steps (<see cref="WatermarkAgreement"/>): Close advances ClosedUpTo, Hold advances
/// MergedUpTo, and Raise advances GcWatermark. docs/internals/tombstones.md explains why it is safe to drop tombstones
/// below the watermark.
/// </remarks>
public readonly record struct ReplicaWatermark(ulong GcWatermark, ulong MergedUpTo, ulong ClosedUpTo)
{
    /// <summary>
    /// The timestamp up to which an in-sync replica's rows are known to be live: no tombstone that was collected on any
    /// replica had deleted them.
    /// </summary>
    public ulong ProvenLiveUpTo => Math.Max(GcWatermark, MergedUpTo);

    public ReplicaWatermark Close(ulong stamp) => this with { ClosedUpTo = Math.Max(ClosedUpTo, stamp) };

    /// <summary>
    /// Records that the replica has pulled from all other replicas, in exchanges that began after all nodes had closed
    /// the timestamp.
    /// </summary>
    public ReplicaWatermark Hold(ulong stamp)
    {
        Check.That(ClosedUpTo >= stamp);
        return this with { MergedUpTo = Math.Max(MergedUpTo, stamp) };
    }

    /// <summary>
    /// Whether an in-sync replica may adopt a watermark that others have agreed on. It may if it took part in the
    /// agreement, or has since pulled from a replica that did.
    /// </summary>
    public bool MayRaise(ulong stamp) => ProvenLiveUpTo >= stamp;

    public ReplicaWatermark Raise(ulong stamp)
    {
        Check.That(MayRaise(stamp));
        return this with { GcWatermark = Math.Max(GcWatermark, stamp) };
    }

    /// <summary>
    /// Returns the state after the replica may have lost the end of its log. The remaining log is a valid earlier
    /// state, so its watermark is still correct, but rows that the replica pulled later may be lost.
    /// </summary>
    public ReplicaWatermark FellOutOfSync() => this with { MergedUpTo = 0 };

    /// <summary>
    /// Returns the state of a replica that starts empty, or that has found corruption and may have lost rows of any
    /// age. A missing row then no longer implies a delete. If the replica kept its watermark, it would not pull the
    /// lost rows, and other replicas would drop them too.
    /// </summary>
    public ReplicaWatermark ResetAfterDataLoss() => this with { GcWatermark = 0, MergedUpTo = 0 };

    /// <summary>
    /// Returns the state after the replica has caught up from in-sync peers. It has dropped the old rows that they
    /// lacked, and adopts the highest of their watermarks.
    /// </summary>
    public ReplicaWatermark CaughtUp(ulong watermark, ulong proven)
    {
        ulong adopted = Math.Max(GcWatermark, watermark);
        return new ReplicaWatermark(adopted, Math.Max(proven, adopted), Math.Max(ClosedUpTo, Math.Max(proven, adopted)));
    }
}
