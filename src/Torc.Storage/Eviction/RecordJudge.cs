using Torc.Storage.Records;

namespace Torc.Storage.Eviction;

internal enum Verdict
{
    Stays,

    /// <summary>The key was evicted. A tombstone may have replaced its record.</summary>
    Evicted,

    /// <summary>The key is kept, but its record is dropped from memory and remains only on disk.</summary>
    Cold,
}

/// <summary>
/// Decides whether to keep each live record that the eviction sweep (<see cref="LogHand"/>) reaches. It compares the
/// key's score, which is higher for more valuable keys, with an adaptive threshold, and asks the
/// <see cref="IKeyOwner"/> to evict the keys that fall short.
/// </summary>
internal sealed class RecordJudge(bool hasFiles)
{
    /// <summary>
    /// The fraction of the swept bytes that may stay in memory. A higher fraction gains few cache hits but costs many
    /// more copies, and in a store with files each copy is also written to disk.
    /// </summary>
    private const double KeptInMemory = 7.0 / 8, KeptWithFiles = 2.0 / 3, KeptOffDisk = 1.0 / 4;

    /// <summary>
    /// A record that cannot be evicted counts toward the threshold with only 1/4 of its size, so that the other records
    /// are still chosen by score when such records are common.
    /// </summary>
    private const int FixedOneIn = 4;

    /// <summary>
    /// Internal records up to this size stay in memory, as each would otherwise pin a segment on disk.
    /// </summary>
    private const int SmallBytes = 1_024;

    /// <summary>The score of a TTL of 2^48 ms.</summary>
    private const int DeadlineWorthMax = 48 * StepsPerDoubling;

    /// <summary>The resolution of TTL scores. TTLs within the same step are treated as equal.</summary>
    private const int StepsPerDoubling = 4;

    private readonly Threshold _threshold = new();
    private long _wasteBytes;

    public EvictionRule Rule { get; private set; }

    public UseHistory? History { get; set; }

    /// <inheritdoc cref="Threshold.IsPressed"/>
    public bool IsPressed
    {
        set => _threshold.IsPressed = value;
    }

    /// <summary>The number of bytes swept since memory was last freed.</summary>
    public long BytesInVain { get; set; }

    /// <param name="rule">The new eviction rule.</param>
    /// <param name="meanRecordBytes">The average size of the store's records.</param>
    /// <param name="bytesMax">The store's memory limit.</param>
    /// <param name="deadBytes">The memory of dead records. No key is evicted while reclaiming it frees enough.</param>
    public void Set(in EvictionRule rule, long meanRecordBytes, long bytesMax, long deadBytes)
    {
        Rule = rule;
        bool evicts = rule.Order != EvictionOrder.Never;
        double keptShare = !hasFiles ? KeptInMemory : evicts ? KeptWithFiles : KeptOffDisk;
        _threshold.Set((rule.Order == EvictionOrder.Deadline ? DeadlineWorthMax : UseHistory.WorthMax) + 1, keptShare, meanRecordBytes, bytesMax);
        _wasteBytes = evicts ? deadBytes - (long)(bytesMax * (1 - keptShare)) : 0;
    }

    public void OnDead(long bytes)
    {
        _wasteBytes -= bytes;
        OnFreed(bytes, worth: 0);
    }

    /// <param name="owner">Performs the eviction.</param>
    /// <param name="record">A live record.</param>
    /// <param name="header">The record's header.</param>
    /// <param name="hash">The hash of the record's key.</param>
    /// <param name="bytes">The memory that the key uses.</param>
    public Verdict Judge(IKeyOwner owner, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash, long bytes)
    {
        BytesInVain += bytes;
        if (_wasteBytes > 0)
            return Verdict.Stays;
        bool isKey = header.Keyspace < Rule.Keyspaces && (Rule.Spared >> header.Keyspace & 1) == 0 && (header.Flags & RecordFlags.Tombstone) == 0;
        bool evicts = Rule.Order != EvictionOrder.Never;
        long msToLive = evicts && isKey && (header.Flags & RecordFlags.HasDeadline) != 0
            ? owner.MsToLive(header.Version, RecordCodec.Row(record, header))
            : long.MaxValue;
        if (!evicts || !isKey || (Rule.NeedsDeadline && msToLive == long.MaxValue)
            || owner.IsExempt(header.Keyspace, RecordCodec.Key(record)))
            return JudgeFixed(!isKey && evicts && bytes <= SmallBytes ? UseHistory.WorthMax : WorthOf(hash), bytes);
        int worth = msToLive == 0 ? 0 : Rule.Order switch
        {
            EvictionOrder.Any => 0,
            EvictionOrder.Deadline => (int)Math.Min(StepsPerDoubling * Math.Log2(msToLive), DeadlineWorthMax),
            _ => WorthOf(hash),
        };
        if (_threshold.Covers(worth) && owner.TryEvict(new RecordKey(header.Keyspace, header.Partition, hash, RecordCodec.Key(record))))
        {
            OnFreed(bytes, worth);
            return Verdict.Evicted;
        }
        _threshold.OnKept(bytes);
        return Verdict.Stays;
    }

    private int WorthOf(ulong hash) => History?.WorthOf(hash) ?? 0;

    private Verdict JudgeFixed(int worth, long bytes)
    {
        if (hasFiles && _threshold.Covers(worth))
        {
            OnFreed(bytes, worth);
            return Verdict.Cold;
        }
        _threshold.OnKept(hasFiles ? bytes : bytes / FixedOneIn);
        return Verdict.Stays;
    }

    private void OnFreed(long bytes, int worth)
    {
        BytesInVain = 0;
        _threshold.OnFreed(bytes, worth);
    }
}
