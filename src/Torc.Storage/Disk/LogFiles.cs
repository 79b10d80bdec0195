using Torc.Storage.Segments;

namespace Torc.Storage.Disk;

/// <summary>
/// What a layer around an <see cref="IDisk"/> may know of a log's files. For those that hold records the store keeps three rules:
/// it writes only to a file that it has just made, or renamed from a spare; it writes each byte of it once, or again as it was after
/// <see cref="DiskOutcome.Full"/>; and it renames only to or from a spare, after which the content means nothing.
/// </summary>
public static class LogFiles
{
    /// <summary>Keys or rows are in it, or were: segments, hints and spares.</summary>
    public static bool HoldsRecords(string name) => FileNames.Parse(name, out _) is FileRole.Segment or FileRole.Hint or FileRole.Spare;

    public static bool IsPartOfLog(string name) => FileNames.Parse(name, out _) != FileRole.Unknown;

    public static bool IsSpare(string name) => FileNames.Parse(name, out _) == FileRole.Spare;

    /// <summary>0 for a file that is no segment.</summary>
    public static long SequenceOf(string name) => FileNames.Parse(name, out long sequence) == FileRole.Segment ? sequence : 0;

    /// <summary>The hint file that goes when this segment goes; null for any other file.</summary>
    public static string? HintOf(string name) => FileNames.Parse(name, out long sequence) == FileRole.Segment ? FileNames.Hint(sequence) : null;
}
