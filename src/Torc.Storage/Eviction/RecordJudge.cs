using Torc.Storage.Records;

namespace Torc.Storage.Eviction;

internal enum Verdict
{
    Stays,

    /// <summary>The key is gone; a delete may lie in its place.</summary>
    Evicted,

    /// <summary>The key stays, and its record is not worth memory.</summary>
    Cold,
}

/// <summary>Decides what becomes of the live records that the hand passes, and has their owner evict those that go.</summary>
internal sealed class RecordJudge(bool hasFiles)
{
    /// <summary>Of what the hand passes so much may stay. More gives few more hits for many more copies, and with files each copy is written.</summary>
    private const double KeptInMemory = 7.0 / 8, KeptWithFiles = 2.0 / 3, KeptOffDisk = 1.0 / 4;

    /// <summary>A record that may not go counts for this part, one in so many: where such records are many, the others are still chosen.</summary>
    private const int FixedOneIn = 4;

    /// <summary>The node's own records up to this size stay in memory: each would keep a whole segment on disk.</summary>
    private const int SmallBytes = 1_024;

    /// <summary>Of a deadline that is 2^48 ms away.</summary>
    private const int DeadlineWorthMax = 48 * StepsPerDoubling;

    /// <summary>Deadlines that are so near each other count as the same.</summary>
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

    /// <summary>Bytes passed since something was freed.</summary>
    public long BytesInVain { get; set; }

    /// <param name="rule">From now on.</param>
    /// <param name="meanRecordBytes">Of the store.</param>
    /// <param name="bytesMax">Its memory.</param>
    /// <param name="deadBytes">Of that memory. No key goes while copying alone frees enough.</param>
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

    /// <param name="owner">Of the keys.</param>
    /// <param name="record">That the directory names.</param>
    /// <param name="header">Of the record.</param>
    /// <param name="hash">Of its key.</param>
    /// <param name="bytes">Memory that the key takes.</param>
    public Verdict Judge(IKeyOwner owner, ReadOnlySpan<byte> record, in RecordHeader header, ulong hash, long bytes)
    {
        BytesInVain += bytes;
        if (_wasteBytes > 0)
            return Verdict.Stays;
        bool isKey = header.Keyspace < Rule.Keyspaces && (Rule.Spared >> header.Keyspace & 1) == 0 && (header.Flags & RecordFlags.Tombstone) == 0;
        bool evicts = Rule.Order != EvictionOrder.Never;
        long msToLive = evicts && isKey && (header.Flags & RecordFlags.HasDeadline) != 0 ? owner.MsToLive(header.Version, RecordCodec.Row(record, header)) : long.MaxValue;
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
