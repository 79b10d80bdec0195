namespace Torc.Simulator.Disks;

/// <summary>What a power loss does to writes and directory changes that were not synced.</summary>
public enum CrashMode
{
    /// <summary>Nothing unsynced survives.</summary>
    DropUnsynced,

    /// <summary>In all files, the changes up to one point in time survive, and later changes are lost.</summary>
    KeepPrefix,

    /// <summary>Each sector, file length and directory change survives or not on its own: writes were reordered.</summary>
    KeepSubset,

    /// <summary>Everything survives: the page cache was written back just in time.</summary>
    KeepAll,
}

/// <summary>How a <see cref="CrashableDisk"/> crashes.</summary>
public sealed record CrashOptions
{
    public CrashMode Mode { get; init; } = CrashMode.KeepSubset;

    /// <summary>
    /// The sector size, 512 or 4096. Sectors are written atomically unless <see cref="TearSectors"/> is set.
    /// </summary>
    public int SectorBytes { get; init; } = 512;

    /// <summary>Whether a sector write can be torn, so that the sector mixes two versions of its contents.</summary>
    public bool TearSectors { get; init; }

    /// <summary>A mode, sector size and tearing drawn at random.</summary>
    public static CrashOptions Draw(Torc.Base.SeededRandom random) => new()
    {
        Mode = (CrashMode)random.Below(4),
        SectorBytes = random.Chance(0.5) ? 512 : 4096,
        TearSectors = random.Chance(0.25),
    };
}
