using Torc.Base;
using Torc.Storage.Maintenance;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Eviction;

/// <summary>
/// Keeps a store within its memory limit by evicting keys and, if it has files, by leaving records on disk only. A
/// clock hand (<see cref="LogHand"/>) sweeps the log to choose them. Like the store, this class requires the shard's
/// lock. A turn is one batch of requests under that lock.
/// <code>
///  each tick           Configure(limit, rule)
///  each use of a key   CountUse(hash)
///  after each turn     MakeRoom(owner)      never during a turn, so that no record in use is evicted
/// </code>
/// </summary>
public sealed class StoreCache : IDisposable
{
    /// <summary>The sweep budget of a turn: a base amount, an additional amount per byte written, and a cap.</summary>
    private const long TurnBytes = 16 << 10, BytesPerWritten = 16, TurnBytesMax = 4 << 20;

    /// <summary>The base sweep budget while eviction is behind.</summary>
    private const long BehindBytes = 128 << 10;

    /// <summary>The half-life of an access, as bytes written in multiples of the memory limit.</summary>
    private const int FrequencyHalfLife = 8, RecencyHalfLife = 1;

    /// <summary>
    /// The access history has 3 to 8 entries for each key that fits into memory: one per 128 bytes of the average
    /// record.
    /// </summary>
    private const int EntriesPerKeyMin = 3, EntriesPerKeyMax = 8, RecordBytesPerEntry = 128;
    private const int EntriesMin = 1_024;

    /// <summary>
    /// While memory is still filling up, the history is sized for this multiple of the current key count.
    /// </summary>
    private const int GrowthAhead = 4;

    /// <summary>
    /// After this many full sweeps that freed nothing, the hand pauses for the given time or until the number of
    /// evictable keys changes.
    /// </summary>
    private const int FailedSweepsMax = 3, PauseMs = 10_000;

    private readonly bool _hasFiles;
    private readonly MemoryLimit _limit;
    private readonly SegmentTable _segments;
    private readonly PartitionTable _partitions;
    private readonly Maintainer _maintainer;
    private readonly EvictionDecider _decider;
    private readonly LogHand _hand;
    private UseHistory? _history;
    private Instant _now, _pausedSince;
    private long _evictable, _evictableAtPause = -1; // key counts
    // The usage after the last MakeRoom, the written bytes that have not aged the history yet, and the total of swept
    // bytes at which a resized history drops its old table.
    private long _usedBefore, _unagedBytes, _keepOldTableUntil;

    internal StoreCache(
        bool hasFiles, MemoryLimit limit, SegmentTable segments, PartitionTable partitions, Maintainer maintainer,
        EvictionDecider decider, LogHand hand) =>
        (_hasFiles, _limit, _segments, _partitions, _maintainer, _decider, _hand) = (hasFiles, limit, segments, partitions, maintainer, decider, hand);

    /// <summary>
    /// Whether keys are evicted when memory is low. In a store with files, that needs an explicit limit: one passed to
    /// Configure, instead of the default from the store's options.
    /// </summary>
    public bool Evicts => _limit.Evicts;

    /// <summary>
    /// Whether the host chose the limit as a safeguard, as opposed to the user configuring it. A store with files then
    /// keeps all its keys, regardless of the eviction rule. Any thread may set it.
    /// </summary>
    public bool IsLimitAutomatic
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>Whether the hand is disabled, so that only the limit in the store's options applies.</summary>
    public bool IsSweepDisabled => !_limit.IsSweepEnabled;

    public long UsedBytes => _limit.UsedBytes;

    /// <summary>The portion of <see cref="UsedBytes"/> used by large rows, which are objects outside the log.</summary>
    public long LargeBytes => _segments.LargeRowBytes;

    public long BytesMax => _limit.BytesMax;

    /// <summary>The bytes copied to the tail of the log to keep them in memory, since the store was opened.</summary>
    public long CopiedBytesTotal => _hand.CopiedTotal;

    /// <summary>Whether eviction is behind, so the next turn should run soon even if there are no requests.</summary>
    public bool IsBehind { get; private set; }

    /// <summary>Whether maintenance should run soon to prefault memory pages for the tail of the log.</summary>
    public bool NeedsPrefault => _limit.IsExplicit && _maintainer.IsPrefaultDue;

    /// <param name="bytesMax">The store's memory limit, or 0 to use the limit in its options.</param>
    /// <param name="rule">Specifies which keys may be evicted.</param>
    /// <param name="now">The current time.</param>
    public void Configure(long bytesMax, EvictionRule rule, Instant now)
    {
        if (_hasFiles && bytesMax > 0 && IsLimitAutomatic)
            rule = rule with { Order = EvictionOrder.Never };
        _now = now;
        bool wasExplicit = _limit.IsExplicit;
        _limit.Set(bytesMax, rule.Order != EvictionOrder.Never);
        if (_hasFiles && (_limit.IsExplicit || wasExplicit))
            // Dead marks are per-segment bitmaps of obsolete records, which take memory too.
            _segments.KeepDeadMarksOnlyIfResident(_limit.IsExplicit);
        _segments.MinimizesPrefault = _limit.IsExplicit;
        PartitionCounts counts = _limit.IsSweepEnabled ? _partitions.Sum(rule.EvictableKeyspaceCount) : default;
        _evictable = rule.RequiresExpiry ? counts.WithExpiry : counts.Live;
        long meanBytes = Math.Max(RecordCodec.HeaderBytes, (counts.Bytes + _segments.LargeRowBytes) / Math.Max(1, counts.Records));
        long deadBytes = _limit.IsSweepEnabled ? _segments.CountDeadBytes() : 0;
        _decider.Configure(rule, meanBytes, BytesMax, deadBytes, _maintainer.CompactionLiveRatioMax);
        bool needsHistory = _limit.IsSweepEnabled && (_hasFiles || rule.Order is EvictionOrder.Recency or EvictionOrder.Frequency);
        SizeHistory(needsHistory || rule.Order == EvictionOrder.Frequency, counts.Records, meanBytes);
        _limit.CanFreeMemory = _limit.IsSweepEnabled && MayFindVictims();
        IsBehind &= _limit.CanFreeMemory;
    }

    /// <summary>Sets the limit for large rows on the managed heap (see <see cref="HeapLimit"/>).</summary>
    public void LimitHeap(long bytesMax) => _limit.Heap.BytesMax = bytesMax;

    /// <summary>
    /// Limits the memory that the store fills by preloading segments. Each store's own limit includes memory that the
    /// other stores are not using, so after a restart they would otherwise all claim it at once. Any thread may call
    /// this.
    /// </summary>
    public void LimitPreloading(long bytesMax) => _limit.PreloadBytesMax = bytesMax;

    /// <summary>Records that a client has read or written a key.</summary>
    public void CountUse(ulong hash) => _history?.CountUse(hash);

    /// <summary>Estimates the number of recent accesses to a key, up to 32.</summary>
    public int RecentAccessesOf(ulong hash) => _history == null ? 0 : (int)Math.Round(Math.Pow(2, _history.ScoreOf(hash) / (double)UseHistory.StepsPerHalfLife));

    /// <summary>
    /// If memory is low, frees about as much as was written since the last call, or more if <see cref="IsBehind"/>.
    /// Returns true if it freed any memory.
    /// </summary>
    public bool MakeRoom(IKeyOwner owner)
    {
        long used = UsedBytes, written = Math.Max(0, used - _usedBefore);
        Age(written);
        bool isStuck = _limit.ExcessBytes > 0 && !TrySweep(owner, Math.Min(TurnBytesMax, (IsBehind ? BehindBytes : TurnBytes) + (BytesPerWritten * written)));
        _usedBefore = UsedBytes;
        _limit.LowerWriteCeiling(); // the usage at which writes stall follows the actual usage down
        IsBehind = !isStuck && _limit.ExcessBytes > (_limit.StalledWriteBytes > 0 ? 0 : _limit.HeadroomBytes / 4);
        if (_limit.ExcessBytes <= 0)
            _limit.StalledWriteBytes = 0;
        return _usedBefore < used;
    }

    public void Dispose() => _history?.Dispose();

    internal bool HasRoomForKey => _limit.HasRoomForKey;

    internal void Prefetch(ulong hash) => _history?.Prefetch(hash);

    /// <summary>Sweeps up to the given number of bytes. Returns false if the hand cannot make progress now.</summary>
    private bool TrySweep(IKeyOwner owner, long bytesMax)
    {
        if (!_limit.CanFreeMemory && _evictable == 0 && _partitions.Sum(_decider.Rule.EvictableKeyspaceCount) is var counts)
            _evictable = _decider.Rule.RequiresExpiry ? counts.WithExpiry : counts.Live;
        _limit.CanFreeMemory = MayFindVictims();
        // Punching holes returns pages within a segment to the OS, so segments cannot be scanned during it.
        if (!_limit.CanFreeMemory || _maintainer.IsPunchingHoles)
            return false;
        _decider.IsUnderPressure = _limit.StalledWriteBytes > 0 || _limit.ExcessBytes > _limit.HeadroomBytes * 3 / 8 || _decider.BytesSinceFreed > UsedBytes;
        int cost = 1;
        while (cost > 0 && bytesMax > 0 && _limit.ExcessBytes > 0)
            bytesMax -= cost = _hand.Step(owner, onlyLargeRows: _limit.TotalExcessBytes <= 0);
        _hand.ReleasePages(_maintainer.PinnedSegment);
        if (_history != null && _hand.SweptTotal > _keepOldTableUntil)
            _history.DropOldTable();
        if (_decider.BytesSinceFreed > FailedSweepsMax * UsedBytes)
            (_decider.BytesSinceFreed, _evictableAtPause, _pausedSince) = (0, _evictable, _now);
        return cost > 0;
    }

    private bool MayFindVictims() => _hasFiles || (_evictable > 0 && (_evictable != _evictableAtPause || _now.MsSince(_pausedSince) >= PauseMs));

    /// <summary>
    /// Ages the access history by bytes written instead of by time, so an idle cache keeps its history.
    /// </summary>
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
        long entries = Math.Max(EntriesMin, Math.Min(keysMax, GrowthAhead * records)
            * Math.Clamp(meanBytes / RecordBytesPerEntry, EntriesPerKeyMin, EntriesPerKeyMax));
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
            _keepOldTableUntil = _hand.SweptTotal + BytesMax;
        }
        _history?.IsByRecency = _decider.Rule.Order == EvictionOrder.Recency;
        _decider.History = _history;
        _limit.OtherBytes = _history?.Bytes ?? 0;
    }
}
