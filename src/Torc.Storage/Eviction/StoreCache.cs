using Torc.Base;
using Torc.Storage.Maintenance;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Eviction;

/// <summary>
/// A store as a cache: keeps it within its memory by evicting keys and, with files, by leaving records on disk. Under the shard's lock, like the store.
/// <code>
///  each tick           Configure(limit, rule)
///  each use of a key   CountUse(hash)
///  after each turn     MakeRoom(owner)      never within one: no record that somebody looks at goes
/// </code>
/// </summary>
public sealed class StoreCache : IDisposable
{
    /// <summary>What one turn may pass: so many bytes, and so many for each that was written, and never more than that.</summary>
    private const long TurnBytes = 16 << 10, BytesPerWritten = 16, TurnBytesMax = 4 << 20;

    /// <summary>A turn that finds the hand behind may pass so many.</summary>
    private const long BehindBytes = 128 << 10;

    /// <summary>A use counts half when so many times the memory was written since.</summary>
    private const int FrequencyHalfLife = 8, RecencyHalfLife = 1;

    /// <summary>The history has so many entries for each key that fits, and the more the larger records are: one for so many bytes.</summary>
    private const int EntriesPerKeyMin = 3, EntriesPerKeyMax = 8, RecordBytesPerEntry = 128;
    private const int EntriesMin = 1_024;

    /// <summary>While memory fills the history is made for so many times the keys that there are.</summary>
    private const int GrowthAhead = 4;

    /// <summary>After so many rounds in vain the hand rests, until there are other keys or for so long.</summary>
    private const int RoundsInVain = 3, RestMs = 10_000;

    private readonly bool _hasFiles;
    private readonly MemoryLimit _limit;
    private readonly SegmentTable _segments;
    private readonly PartitionTable _partitions;
    private readonly Maintainer _maintainer;
    private readonly RecordJudge _judge;
    private readonly LogHand _hand;
    private UseHistory? _history;
    private Instant _now, _restsSince;
    private long _evictable, _evictableAtRest = -1;
    private long _usedBefore, _unagedBytes, _formerUntil;

    internal StoreCache(bool hasFiles, MemoryLimit limit, SegmentTable segments, PartitionTable partitions, Maintainer maintainer, RecordJudge judge, LogHand hand) =>
        (_hasFiles, _limit, _segments, _partitions, _maintainer, _judge, _hand) = (hasFiles, limit, segments, partitions, maintainer, judge, hand);

    /// <summary>Keys go when memory is short. With files they do only under a limit that was given.</summary>
    public bool Evicts => _limit.Evicts;

    /// <summary>
    /// The limit is the host's own precaution and not the user's setting, so a store with files keeps all its keys
    /// whatever the rule says. Any thread may set it.
    /// </summary>
    public bool IsLimitImplied
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>It has no limit but that of its options, and evicts nothing.</summary>
    public bool IsOff => !_limit.HasHand;

    public long UsedBytes => _limit.UsedBytes;

    /// <summary>What large rows take of it.</summary>
    public long LargeBytes => _segments.LargeBytes;

    public long BytesMax => _limit.BytesMax;

    /// <summary>Records of deletes, as of <see cref="Configure"/>.</summary>
    public long Tombstones { get; private set; }

    /// <summary>Bytes of records that were copied so that they stay, since the start.</summary>
    public long CopiedBytesTotal => _hand.CopiedTotal;

    /// <summary>The next turn should come soon, whether or not anybody asks for something.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Maintenance should run soon: the end of the log is about to need new pages.</summary>
    public bool WantsPages => _limit.IsGiven && _maintainer.IsPopulationDue;

    /// <param name="bytesMax">Memory for the store; 0: that of its options.</param>
    /// <param name="rule">What may be evicted.</param>
    /// <param name="now">The instant.</param>
    public void Configure(long bytesMax, EvictionRule rule, Instant now)
    {
        if (_hasFiles && bytesMax > 0 && IsLimitImplied)
            rule = rule with { Order = EvictionOrder.Never };
        _now = now;
        bool wasGiven = _limit.IsGiven;
        _limit.Set(bytesMax, rule.Order != EvictionOrder.Never);
        if (_hasFiles && (_limit.IsGiven || wasGiven))
            _segments.LimitMarks(_limit.IsGiven);
        _segments.PopulatesLittle = _limit.IsGiven;
        PartitionCounts counts = _limit.HasHand ? _partitions.Sum(rule.Keyspaces) : default;
        Tombstones = counts.Records - counts.Live;
        _evictable = rule.NeedsDeadline ? counts.WithDeadline : counts.Live;
        long meanBytes = Math.Max(RecordCodec.HeaderBytes, (counts.Bytes + _segments.LargeBytes) / Math.Max(1, counts.Records));
        _judge.Set(rule, meanBytes, BytesMax, _limit.HasHand ? _segments.CountDeadBytes() : 0);
        bool needsHistory = _limit.HasHand && (_hasFiles || rule.Order is EvictionOrder.Recency or EvictionOrder.Frequency);
        SizeHistory(needsHistory || rule.Order == EvictionOrder.Frequency, counts.Records, meanBytes);
        _limit.CanFree = _limit.HasHand && MayFind();
        IsBehind &= _limit.CanFree;
    }

    /// <summary>Sets the room for large rows on the runtime's heap (see <see cref="HeapLimit"/>).</summary>
    public void LimitHeap(long bytesMax) => _limit.Heap.BytesMax = bytesMax;

    /// <summary>
    /// Limits how far the store fills its memory with segments that nobody has asked for. The limit of a store includes
    /// what the others do not use, so after a start all of them would take that at once. Any thread may call this.
    /// </summary>
    public void LimitLoading(long bytesMax) => _limit.LoadedBytesMax = bytesMax;

    /// <summary>A client has read or written a key.</summary>
    public void CountUse(ulong hash) => _history?.CountUse(hash);

    /// <summary>About how often a key was used lately, up to 32.</summary>
    public int UsesOf(ulong hash) => _history == null ? 0 : (int)Math.Round(Math.Pow(2, _history.WorthOf(hash) / (double)UseHistory.StepsPerHalfLife));

    /// <summary>Frees about as much as was written since the last call, when memory is short; more when <see cref="IsBehind"/>. True: it has freed something.</summary>
    public bool MakeRoom(IKeyOwner owner)
    {
        long used = UsedBytes, written = Math.Max(0, used - _usedBefore);
        Age(written);
        bool isStuck = _limit.ExcessBytes > 0 && !TryPass(owner, Math.Min(TurnBytesMax, (IsBehind ? BehindBytes : TurnBytes) + (BytesPerWritten * written)));
        _usedBefore = UsedBytes;
        _limit.Lower();
        IsBehind = !isStuck && _limit.ExcessBytes > (_limit.WantedBytes > 0 ? 0 : _limit.LeewayBytes / 4);
        if (_limit.ExcessBytes <= 0)
            _limit.WantedBytes = 0;
        return _usedBefore < used;
    }

    /// <summary>The key of a hash, if its record is in memory. Valid until the store is next called.</summary>
    public bool TryKeyOf(byte keyspace, ushort partition, ulong hash, out ReadOnlySpan<byte> key)
    {
        key = default;
        if (_partitions.Get(keyspace, partition) is not { } state)
            return false;
        foreach (long address in state.Directory.Candidates(hash))
        {
            if (!_segments.TryHashOf(address, out ulong found) || found != hash)
                continue;
            key = RecordCodec.Key(SegmentTable.RecordAt(_segments.At(address, out int offset), offset, out _));
            return true;
        }
        return false;
    }

    public void Dispose() => _history?.Dispose();

    internal bool HasRoomForKey => _limit.HasRoomForKey;

    internal void Prefetch(ulong hash) => _history?.Prefetch(hash);

    /// <summary>False: the hand cannot go on now.</summary>
    private bool TryPass(IKeyOwner owner, long bytesMax)
    {
        if (!_limit.CanFree && _evictable == 0 && _partitions.Sum(_judge.Rule.Keyspaces) is var counts)
            _evictable = _judge.Rule.NeedsDeadline ? counts.WithDeadline : counts.Live;
        _limit.CanFree = MayFind();
        if (!_limit.CanFree || _maintainer.IsDiscarding)
            return false;
        _judge.IsPressed = _limit.WantedBytes > 0 || _limit.ExcessBytes > _limit.LeewayBytes * 3 / 8 || _judge.BytesInVain > UsedBytes;
        int cost = 1;
        while (cost > 0 && bytesMax > 0 && _limit.ExcessBytes > 0)
            bytesMax -= cost = _hand.Step(owner, onlyLargeRows: _limit.TotalExcessBytes <= 0);
        _hand.GiveBack(_maintainer.BeingRead);
        if (_history != null && _hand.PassedTotal > _formerUntil)
            _history.ForgetFormer();
        if (_judge.BytesInVain > RoundsInVain * UsedBytes)
            (_judge.BytesInVain, _evictableAtRest, _restsSince) = (0, _evictable, _now);
        return cost > 0;
    }

    private bool MayFind() => _hasFiles || (_evictable > 0 && (_evictable != _evictableAtRest || _now.MsSince(_restsSince) >= RestMs));

    /// <summary>Uses age by what is written, not by time: a cache that nobody fills forgets nothing.</summary>
    private void Age(long writtenBytes)
    {
        if (_history == null)
            return;
        long stepBytes = BytesMax * (_history.IsByRecency ? RecencyHalfLife : FrequencyHalfLife) / UseHistory.StepsPerHalfLife;
        for (_unagedBytes += writtenBytes; _unagedBytes >= stepBytes; _unagedBytes -= stepBytes)
            _history.Age();
    }

    private void SizeHistory(bool isNeeded, long records, long meanBytes)
    {
        long keysMax = BytesMax / meanBytes;
        long entries = Math.Max(EntriesMin, Math.Min(keysMax, GrowthAhead * records) * Math.Clamp(meanBytes / RecordBytesPerEntry, EntriesPerKeyMin, EntriesPerKeyMax));
        if (!isNeeded)
        {
            _history?.Dispose();
            _history = null;
        }
        else if (_history == null)
        {
            _history = new UseHistory(entries);
            _usedBefore = UsedBytes;
        }
        else if (entries < _history.Entries / 2 || entries > _history.Entries * (keysMax <= GrowthAhead * records ? 1.25 : 2))
        {
            _history.Resize(entries);
            _formerUntil = _hand.PassedTotal + BytesMax;
        }
        _history?.IsByRecency = _judge.Rule.Order == EvictionOrder.Recency;
        _judge.History = _history;
        _limit.OtherBytes = _history?.Bytes ?? 0;
    }
}
