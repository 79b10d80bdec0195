namespace Torc.Storage.Segments;

/// <summary>
/// Keeps a store's large rows, which are held as objects instead of log records, within their share of the runtime's
/// heap. That share may be less than the store's memory. As they grow, the store first moves rows to disk or evicts
/// them, then leaves further rows packed (serialized) in their records, and finally delays or refuses their growth.
/// </summary>
internal sealed class HeapLimit(SegmentTable segments)
{
    /// <summary>The distance between the thresholds is the limit divided by this number.</summary>
    private const int StepDivisor = 32;

    /// <summary>
    /// The approximate maximum factor by which a packed row grows when it is split into indexed pages.
    /// </summary>
    private const int Expansion = 3;

    public long BytesMax { get; set; } = long.MaxValue;

    /// <summary>Above this, rows are moved to disk or evicted.</summary>
    public long TargetBytes => BytesMax - (2 * StepBytes);

    public long ExcessBytes => segments.LargeRowBytes - TargetBytes;

    /// <summary>False while a store with files is full and has found no row that it can move to disk.</summary>
    public bool CanUnloadRows { get; set; } = true;

    /// <summary>Writes that add data to large rows wait or are refused.</summary>
    public bool IsFull => segments.LargeRowBytes > BytesMax;

    /// <summary>Even writes that other replicas have accepted are refused, if they add data to large rows.</summary>
    public bool IsOverHardLimit => segments.LargeRowBytes - StepBytes > BytesMax;

    private long StepBytes => BytesMax / StepDivisor;

    /// <summary>Whether a packed row of this length may become a large row.</summary>
    public bool HasRoomFor(int rowBytes) => segments.LargeRowBytes + ((long)Expansion * rowBytes) <= BytesMax - StepBytes;
}
