using Torc.Storage.Segments;

namespace Torc.Storage.Disk;

/// <summary>
/// Classifies a log's files for wrappers of <see cref="IDisk"/>, such as encryption. A hint file is the index of a
/// segment, and a spare is a file that is waiting to become a segment.
/// For files that contain records, the store guarantees three things. It writes only to a file that it has just created
/// or renamed from a spare. It writes each byte only once, except to retry identical data after
/// <see cref="DiskOutcome.Full"/>. It renames files only to or from a spare, after which their contents are
/// meaningless.
/// </summary>
public static class LogFiles
{
    /// <summary>Whether the file may contain keys or rows, as segments, hint files and spares do.</summary>
    public static bool HoldsRecords(string name) => FileNames.Parse(name, out _) is FileRole.Segment or FileRole.Hint or FileRole.Spare;

    public static bool IsPartOfLog(string name) => FileNames.Parse(name, out _) != FileRole.Unknown;

    public static bool IsSpare(string name) => FileNames.Parse(name, out _) == FileRole.Spare;

    /// <summary>Returns the sequence number of a segment, or 0 for any other file.</summary>
    public static long SequenceOf(string name) => FileNames.Parse(name, out long sequence) == FileRole.Segment ? sequence : 0;

    /// <summary>
    /// Returns the name of a segment's hint file, which is deleted with it, or null for any other file.
    /// </summary>
    public static string? HintOf(string name) => FileNames.Parse(name, out long sequence) == FileRole.Segment ? FileNames.Hint(sequence) : null;
}
