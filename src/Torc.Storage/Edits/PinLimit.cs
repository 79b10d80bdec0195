namespace Torc.Storage.Edits;

/// <summary>
/// Decides how long rows that are logged as edits (diffs) may keep segments from being compacted. Such a row pins every
/// segment since its last full copy, so the limit trades disk space against the cost of writing the rows again.
/// </summary>
internal static class PinLimit
{
    /// <summary>Rows are rewritten as soon as that adds at most 1/16 to the log.</summary>
    private const int CheapLogBytesPerRowByte = 16;

    /// <summary>The number of segments that may be pinned to keep rewriting cheap.</summary>
    private const int CheapSegmentsMax = 4;

    /// <summary>
    /// Beyond that, the pinned segments may be twice the size of the rows, like the rest of the log. Rewriting all rows
    /// takes up to 1.5 times their size, because segments are not filled completely, so a limit below that would cause
    /// endless rewriting.
    /// </summary>
    private const int LogBytesPerRowByte = 2;

    /// <summary>Returns the number of sealed segments that rows of this total size may pin.</summary>
    public static long SegmentsFor(long rowBytes, int segmentBytes) => Math.Max(
        Math.Min(CheapSegmentsMax, 1 + (CheapLogBytesPerRowByte * rowBytes / segmentBytes)),
        LogBytesPerRowByte * rowBytes / segmentBytes);
}
