using Torc.Node;
using Torc.Platform.Settings;

namespace Torc.Hosting.Shards;

/// <summary>The limits that follow from <c>maxmemory</c> and from the memory of the container or machine.</summary>
/// <param name="Settings">The node's settings.</param>
/// <param name="AvailableBytes">The container's memory limit, or the machine's memory.</param>
internal readonly record struct MemoryLimits(SettingValues Settings, long AvailableBytes)
{
    /// <summary>
    /// Recovery may use the limit divided by this number. The rest is for the runtime and the in-memory key
    /// directories.
    /// </summary>
    private const int RecoveryDivisor = 4;

    private const int EditedDivisor = 32;

    private const int ReplyDivisor = 8;
    private const long ReplyBytesMin = 32 << 20;
    private const long TransactionBytesMin = 240 << 20;
    private const int TransactionPercent = 60;

    /// <summary>A full node is at its limit, so without this margin every large transaction would wait.</summary>
    private const int TransactionMarginPercent = 7;

    /// <summary>
    /// Unless a byte limit is enforced, a disk-backed store may always keep this many whole segments in memory.
    /// </summary>
    private const int SegmentsPerShardMin = 6;

    /// <summary>The limit that keeps the process within the available memory even if it is exceeded by 10%.</summary>
    internal long AutomaticLimitBytes => AvailableBytes / 11 * 10;

    /// <summary>The limit on the resident memory of the process.</summary>
    internal long ProcessBytes => CacheSettings.LimitOf(Settings, MemoryScope.Process) is > 0 and long given
        ? Math.Min(given, AutomaticLimitBytes)
        : AutomaticLimitBytes;

    /// <summary>
    /// The most memory that all stores together may use under <see cref="AutomaticLimitBytes"/>, even if little else is
    /// resident.
    /// </summary>
    /// <remarks>
    /// With disk storage, the key directories (hash indexes) and large rows (big values on the .NET heap) are in
    /// addition to the cached records.
    /// </remarks>
    internal long AutomaticStoresLimitBytes => IsDiskBacked ? RecordBytes + (AvailableBytes / 4) : RecordBytes;

    /// <summary>The value of <c>resident-bytes-max</c> that applies without <c>maxmemory</c>.</summary>
    internal long RecordBytes =>
        Settings.Get(SettingTable.ResidentBytesMax) is > 0 and long given ? given : AvailableBytes / 2;

    /// <summary>
    /// The memory budget of all shards for rows whose updates are logged as differences (edits). Actual use can reach
    /// twice this amount.
    /// </summary>
    internal long EditedRowBytes => ProcessBytes / EditedDivisor;

    /// <summary>
    /// The limit on a reply that is assembled from several keys. It is a small part of the memory, because such a reply
    /// is in memory several times.
    /// </summary>
    internal long ReplyBytes => Math.Max(ProcessBytes / ReplyDivisor, ReplyBytesMin);

    /// <summary>The memory for all copies of the values that transactions load.</summary>
    internal long TransactionBytes => Math.Max(ProcessBytes / 100 * TransactionPercent, TransactionBytesMin);

    /// <summary>A transaction waits for room if it would take the process above this size.</summary>
    internal long TransactionCeilingBytes => ProcessBytes / 100 * (100 + TransactionMarginPercent);

    /// <summary>Whether a lower memory limit makes the stores free memory, instead of only refusing writes.</summary>
    internal bool CanShrinkStores => IsDiskBacked || Settings.Get(CacheSettings.Policy) != EvictionPolicy.None;

    private bool IsDiskBacked => Settings.Get(SettingTable.Storage) == StorageChoice.Log;

    /// <summary>
    /// Whether <see cref="AutomaticLimitBytes"/> has to be enforced. Until the available memory gets short, the stores manage
    /// their memory in whole segments, which is cheaper.
    /// </summary>
    internal bool IsMemoryLow(long residentBytes, int shards, long segmentBytes) =>
        Math.Max(residentBytes, IsDiskBacked ? shards * segmentBytes * SegmentsPerShardMin : 0) > AvailableBytes / 4 * 3;

    /// <summary>
    /// How many shards recover at once, and the memory for each. A shard also holds the index of one segment, which can
    /// be as large as the segment, so a small limit allows fewer shards.
    /// </summary>
    internal (int Shards, long BytesEach) Recovery(int shards, long segmentBytes)
    {
        long bytes = ProcessBytes / RecoveryDivisor;
        int atOnce = (int)Math.Clamp(bytes / segmentBytes, 1, shards);
        return (atOnce, bytes / atOnce);
    }
}
