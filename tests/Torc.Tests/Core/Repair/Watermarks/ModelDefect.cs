namespace Torc.Tests.Core.Repair.Watermarks;

/// <summary>A rule that <see cref="WatermarkModel"/> breaks on purpose, to show that the rule is necessary.</summary>
public enum ModelDefect
{
    None,

    /// <summary>Replicas confirm the Hold step without pulling from the others.</summary>
    SkipsHold,

    /// <summary>A replica collects a tombstone under a watermark from before the tombstone was listed.</summary>
    IgnoresListingTime,

    /// <summary>A TTL change of a key without a record is stored as a tombstone at the watermark.</summary>
    StoresImpliedDeletes,

    /// <summary>A replica that was left out adopts the watermark without catching up.</summary>
    AdoptsWatermarkUnchecked,

    /// <summary>An agreement continues after a replica accepted a write below its fence.</summary>
    IgnoresLateWrites,

    /// <summary>The fence admits a write that the replica already has, although repair may have brought it.</summary>
    AdmitsStoredWrites,

    /// <summary>A scan merges the replicas' rows without comparing their watermarks.</summary>
    ScansWithoutFence,

    /// <summary>Any nodes are left out, as long as a majority of the replicas remains.</summary>
    IgnoresCoverage,

    /// <summary>The coverage rule forgets that a left-out node may hold a hint that counted toward a level.</summary>
    IgnoresFallbacks,

    /// <summary>Hints for a left-out node are kept for it, and the Close step does not wait for them.</summary>
    SkipsHintsForAbsent,

    /// <summary>Hints for a left-out node are kept for it, and the Close step waits for them.</summary>
    AwaitsHintsForAbsent,

    /// <summary>A replica that has lost rows takes the short catch-up.</summary>
    DamagedRejoins,

    /// <summary>
    /// The short catch-up accepts a peer whose watermark is lower than one that the replica has seen.
    /// </summary>
    RejoinsFromLowerWatermark,

    /// <summary>The tombstone of an expired row gets a new version.</summary>
    ExpiresWithNewVersion,

    /// <summary>A replica expires a row on its own although the row's TTL was changed after its value.</summary>
    ExpiresRenewedRows,
}
