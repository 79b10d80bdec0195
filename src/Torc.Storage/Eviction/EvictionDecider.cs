using Torc.Storage.Records;

namespace Torc.Storage.Eviction;

internal enum EvictionDecision
{
    Keep,

    /// <summary>The key was evicted. A tombstone may have replaced its record.</summary>
    Evicted,

    /// <summary>The key is kept, but its record is dropped from memory and remains only on disk.</summary>
    KeepOnDiskOnly,
}

/// <summary>
/// Decides whether to keep each live record that the eviction sweep (<see cref="LogHand"/>) reaches. It compares the
/// key's score, which is higher for more valuable keys, with an adaptive threshold, and asks the
/// <see cref="IKeyOwner"/> to evict the keys that fall short.
/// </summary>
internal sealed class EvictionDecider(bool hasFiles)
{
    /// <summary>
    /// The fraction of the swept bytes that may stay in memory. A record stays by being copied to the log's tail. A
    /// higher fraction gains few cache hits but costs many more copies, and in a store with files each copy is also
    /// written to disk.
    /// </summary>
    private const double KeptShareWithoutFiles = 7.0 / 8, KeptShareWithFiles = 2.0 / 3, KeptShareWithoutEviction = 1.0 / 4;

    /// <summary>
    /// Copying a record leaves garbage in its segment. The sweep aims for this fraction of the garbage that triggers
    /// compaction, because compaction would bring the segment's other records back into memory and cause another sweep.
    /// </summary>
    private const double CompactionTriggerShare = 3.0 / 4;

    /// <summary>
    /// A record that cannot be evicted counts toward the threshold with only 1/4 of its size, so that the other records
    /// are still chosen by score when such records are common.
    /// </summary>
    private const int UnevictableDivisor = 4;

    /// <summary>
    /// Internal records up to this size stay in memory, as each would otherwise pin a segment on disk.
    /// </summary>
    private const int SmallBytes = 1_024;

    /// <summary>The score of a TTL of 2^48 ms.</summary>
    private const int TtlScoreMax = 48 * StepsPerDoubling;

    /// <summary>The resolution of TTL scores. TTLs within the same step are treated as equal.</summary>
    private const int StepsPerDoubling = 4;

    /// <summary>The bytes of refused keys that a store with files may copy for each evicted or dead byte.</summary>
    private const int RefusedCopiesPerFreedByte = 8;

    private readonly Threshold _threshold = new();
    private long _bytesMax;
    private double _keptPerFreed; // the bytes that may be copied for each byte that is evicted or dead
    private double _keptPerLeftOnDisk; // the same for each byte that stays on disk
    private long _excessRefusedBytes; // copied bytes of refused keys, beyond RefusedCopiesPerFreedByte
    private long _excessDeadBytes; // dead bytes beyond the share that a sweep must free

    public EvictionRule Rule { get; private set; }

    public UseHistory? History { get; set; } // scores keys by their recent accesses

    /// <summary>Whether writers are about to block on memory.</summary>
    public bool IsUnderPressure
    {
        set => _threshold.IsUnderPressure = value;
    }

    /// <summary>The number of bytes swept since memory was last freed.</summary>
    public long BytesSinceFreed { get; set; }

    /// <summary>Whether only its score kept the last record, so that further sweeps may still evict it.</summary>
    public bool WasKeptByScore { get; private set; }

    /// <param name="rule">The new eviction rule.</param>
    /// <param name="meanRecordBytes">The average size of the store's records.</param>
    /// <param name="bytesMax">The store's memory limit.</param>
    /// <param name="deadBytes">The memory of dead records. No key is evicted while reclaiming it frees enough.</param>
    /// <param name="compactionLiveRatioMax">The live ratio up to which a segment is compacted.</param>
    public void Configure(
        in EvictionRule rule, long meanRecordBytes, long bytesMax, long deadBytes, double compactionLiveRatioMax)
    {
        Rule = rule;
        _bytesMax = bytesMax;
        bool evicts = rule.Order != EvictionOrder.Never;
        double keptShare = !hasFiles ? KeptShareWithoutFiles : evicts ? KeptShareWithFiles : KeptShareWithoutEviction;
        int scoreMax = rule.Order == EvictionOrder.Expiry ? TtlScoreMax : UseHistory.ScoreMax;
        _threshold.Set(scoreMax + 1, meanRecordBytes, bytesMax);
        double garbageShare = Math.Min(keptShare, (1 - compactionLiveRatioMax) * CompactionTriggerShare);
        _keptPerFreed = keptShare / (1 - keptShare);
        _keptPerLeftOnDisk = garbageShare / (1 - garbageShare);
        _excessDeadBytes = evicts ? deadBytes - (long)(bytesMax * (1 - keptShare)) : 0;
    }

    public void OnDeadRecord(long bytes)
    {
        _excessDeadBytes -= bytes;
        OnFreed(bytes, score: 0);
    }

    /// <param name="owner">Performs the eviction.</param>
    /// <param name="record">A live record.</param>
    /// <param name="header">The record's header.</param>
    /// <param name="hash">The hash of the record's key.</param>
    /// <param name="bytes">The memory that the key uses.</param>
    /// <param name="isLarge">Whether the record is a large row, which the sweep cannot leave on disk.</param>
    public EvictionDecision Decide(
        IKeyOwner owner, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash, long bytes, bool isLarge)
    {
        BytesSinceFreed += bytes;
        WasKeptByScore = false;
        if (_excessDeadBytes > 0)
            return EvictionDecision.Keep;
        bool isUserKey = header.Keyspace < Rule.EvictableKeyspaceCount && (Rule.ExemptKeyspaces >> header.Keyspace & 1) == 0 && (header.Flags & RecordFlags.Tombstone) == 0;
        bool evicts = Rule.Order != EvictionOrder.Never;
        long msToLive = evicts && isUserKey && (header.Flags & RecordFlags.HasDeadline) != 0
            ? owner.MsToLive(header.Version, RecordCodec.Row(record, header))
            : long.MaxValue;
        if (!evicts || !isUserKey || (Rule.RequiresExpiry && msToLive == long.MaxValue)
            || owner.IsExempt(header.Keyspace, RecordCodec.Key(record)))
        {
            // Such a large row stays in memory without being copied, so it must not move the threshold.
            if (hasFiles && isLarge)
                return EvictionDecision.Keep;
            bool isSmallInternal = !isUserKey && evicts && bytes <= SmallBytes;
            return DecideUnevictable(isSmallInternal ? UseHistory.ScoreMax : ScoreOf(hash), bytes);
        }
        int score = msToLive == 0 ? 0 : Rule.Order switch
        {
            EvictionOrder.Any => 0,
            EvictionOrder.Expiry => (int)Math.Min(StepsPerDoubling * Math.Log2(msToLive), TtlScoreMax),
            _ => ScoreOf(hash),
        };
        WasKeptByScore = !_threshold.ShouldEvict(score);
        if (!WasKeptByScore && owner.TryEvict(new RecordKey(header.Keyspace, header.Partition, hash, RecordCodec.Key(record))))
        {
            OnFreed(bytes, score);
            return EvictionDecision.Evicted;
        }
        if (hasFiles && !WasKeptByScore)
            return isLarge ? EvictionDecision.Keep : DecideRefused(score, bytes);
        _threshold.OnKept(bytes);
        return EvictionDecision.Keep;
    }

    private int ScoreOf(ulong hash) => History?.ScoreOf(hash) ?? 0;

    /// <summary>
    /// Handles a key that the owner has refused to evict, in a store with files. A refusal is usually brief, so the key
    /// stays in memory, where the next sweep finds it. If refusals keep the sweep from freeing memory, writes would
    /// stall, so the key is left on disk instead.
    /// </summary>
    private EvictionDecision DecideRefused(int score, long bytes)
    {
        if (_excessRefusedBytes > _bytesMax)
            return DecideUnevictable(score, bytes);
        _excessRefusedBytes += bytes;
        _threshold.OnKept(bytes);
        return EvictionDecision.Keep;
    }

    private EvictionDecision DecideUnevictable(int score, long bytes)
    {
        if (hasFiles && _threshold.ShouldEvict(score))
        {
            OnFreed(bytes, score, isLeftOnDisk: true);
            return EvictionDecision.KeepOnDiskOnly;
        }
        _threshold.OnKept(hasFiles ? bytes : bytes / UnevictableDivisor);
        return EvictionDecision.Keep;
    }

    private void OnFreed(long bytes, int score, bool isLeftOnDisk = false)
    {
        BytesSinceFreed = 0;
        double refusedCopies = isLeftOnDisk ? _keptPerLeftOnDisk : RefusedCopiesPerFreedByte;
        _excessRefusedBytes = Math.Max(0, _excessRefusedBytes - (long)(bytes * refusedCopies));
        _threshold.OnFreed(bytes, score, isLeftOnDisk ? _keptPerLeftOnDisk : _keptPerFreed);
    }
}
