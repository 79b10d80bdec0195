using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Detection;

namespace Torc.Node.Replication.HotKeys.Coalescing;

/// <summary>Statistics of request coalescing.</summary>
/// <param name="Keys">The keys that are being coalesced now.</param>
/// <param name="Reads">The reads since the start that needed no round trip of their own.</param>
/// <param name="Writes">The same count for plain writes.</param>
/// <param name="Increments">The same count for INCR and similar commands.</param>
public readonly record struct CoalescingCounts(int Keys, long Reads, long Writes, long Increments)
{
    public static CoalescingCounts operator +(CoalescingCounts left, CoalescingCounts right) =>
        new(left.Keys + right.Keys, left.Reads + right.Reads, left.Writes + right.Writes, left.Increments + right.Increments);
}

/// <summary>
/// The keys of a shard that are hot because of this node's own clients, as <see cref="HotKeySampler"/> reports them.
/// Their requests are intercepted before <see cref="Routing.RequestRouting"/>, and combined by a
/// <see cref="CoalescedKey"/>. A key that is hot for writes also has a lane, a queue that orders and batches its
/// requests.
/// </summary>
/// <remarks>
/// Waiting requests continue at the end of a turn (the shard's handling of one batch of inputs). That way all requests
/// of the turn are sent together, and none starts from inside the operation that has just ended.
/// </remarks>
internal sealed class CoalescedKeys(ShardForHotKeys shard, HotKeySampler sampler)
{
    private const uint LanesMax = 1_024;
    private const int SharedBytesDivisor = 16;
    private const int BurstRequestsMin = 12;

    private readonly Dictionary<ulong, CoalescedKey> _byId = []; // by a hash of database and key
    private readonly List<CoalescedKey> _all = [];
    private readonly Stack<CoalescedKey> _free = new();
    private readonly Queue<CoalescedKey> _due = new();
    private readonly DelayCounts _delays = new();
    private CoalescingCounts _coalesced;
    private (ulong Turn, ulong DbKeyHash, int Count) _burst; // consecutive read-modify-writes of one key in one turn

    /// <summary>
    /// A direct-mapped table of the hashes of keys whose lane is open. Sessions read it from their own threads, so an
    /// entry may be outdated by the time that their request arrives.
    /// </summary>
    private readonly ulong[] _lanes = new ulong[LanesMax];

    public bool IsEmpty => _byId.Count == 0;

    /// <summary>
    /// The limit on the bytes of replies that are produced from one coalesced read or one batch of writes. Reads beyond
    /// the limit are answered from a later read or batch.
    /// </summary>
    public int SharedBytesMax => shard.Options.ReplyBytesMax / SharedBytesDivisor;

    /// <summary>The coalescing statistics. Thread-safe.</summary>
    public CoalescingCounts Counts => _coalesced with { Keys = _all.Count };

    /// <summary>Whether the shard is ready to keep the requests on a key in order. Any thread may ask.</summary>
    public bool HasLane(ulong id) => Volatile.Read(ref _lanes[id % LanesMax]) == id;

    public void CountCoalesced(int reads, int writes = 0, int increments = 0) =>
        _coalesced += new CoalescingCounts(0, reads, writes, increments);

    /// <summary>
    /// Whether a read-modify-write should make its key hot without waiting for the sampler, because it is part of a
    /// burst on the key, or because transactions are already competing for the key.
    /// </summary>
    public bool NeedsBatches(Request request)
    {
        bool continues = _burst.Turn == shard.Turn && _burst.DbKeyHash == request.DbKeyHash;
        _burst = (shard.Turn, request.DbKeyHash, continues ? _burst.Count + 1 : 1);
        bool isBusy = _burst.Count == BurstRequestsMin || (!continues && IsUsedByTransactions(request.DbKeyHash));
        // SETs and increments (MayMerge) are left to the sampler. Other commands can be batched only if they may commit
        // together as a series of transactions.
        return isBusy && HasRoomFor(request) && !CoalescedWrites.MayMerge(request)
            && CommandSeries.MayRun(shard, request);
    }

    /// <summary>
    /// Marks a key as hot if its pipelined requests keep waiting for each other, which a lane would avoid.
    /// </summary>
    public void OnDelayed(Request request)
    {
        if (request.ClientCommand is null && _delays.Add(request.DbKeyHash, shard.Now.MonotonicMicros, shard.Options.HotKeys)
            && HasRoomFor(request))
            OnHot(request, Heat.Reads | Heat.Writes);
    }

    /// <summary>A request for a hot key is about to run.</summary>
    public void OnHot(Request request, Heat heat)
    {
        HotKeyOptions options = shard.Options.HotKeys;
        // Only last-writer-wins (Lww) databases are coalesced.
        if (!options.Coalesces || request.Policy != KeyspacePolicy.Lww
            || shard.View is not { NotMemberError: null, Map.Level: >= ClusterLevel.HotKeys })
            return;
        heat &= (SharedReads.IsWorthIt(shard, request) ? Heat.Reads : Heat.None)
            | (CoalescedWrites.IsWorthIt(shard, request) ? Heat.Writes : Heat.None);
        if (heat == Heat.None
            || (_byId.GetValueOrDefault(request.DbKeyHash)
                ?? (_all.Count < options.KeysMax ? Add(request) : null)) is not { } key)
            return;
        key.OnHot(heat, shard.Deadline(options.CoolingMs));
        sampler.Sketch.SetCoalesced(key.Id, isCoalesced: true);
        if (key.OffersLane)
            Volatile.Write(ref _lanes[key.Id % LanesMax], key.Id);
    }

    /// <summary>
    /// Takes over a request for a coalesced key. Returns false if the request must be routed normally.
    /// </summary>
    public bool TryTake(Request request)
    {
        CoalescedKey? key = _byId.GetValueOrDefault(request.DbKeyHash) ?? (request.NeedsOrderingByShard ? Add(request) : null);
        if (key is null || request.Session is null || !KeyLane.IsOrdered(request))
            return false;
        key.Take(request);
        UnpublishLaneIfUnavailable(key);
        return true;
    }

    /// <summary>Schedules the key to advance at the end of this turn.</summary>
    public void Wake(CoalescedKey key)
    {
        if (key.IsDue)
            return;
        key.IsDue = true;
        _due.Enqueue(key);
    }

    public void OnTurnEnding()
    {
        while (_due.TryDequeue(out CoalescedKey? key))
        {
            Sample sample = sampler.IsDue() ? sampler.Begin(key.Keyspace, key.Name, key.HasWrites) : default;
            key.IsDue = false;
            key.Advance();
            sampler.End(sample);
        }
    }

    public void OnTick()
    {
        for (int index = _all.Count - 1; index >= 0; index--)
        {
            CoalescedKey key = _all[index];
            UnpublishLaneIfUnavailable(key);
            if (!key.TryEnd())
            {
                Wake(key);
                continue;
            }
            sampler.Sketch.SetCoalesced(key.Id, isCoalesced: false);
            _byId.Remove(key.Id);
            _all.RemoveAt(index);
            _free.Push(key);
        }
    }

    // Whether transactions compete for the key: one has reserved (claimed) it, or the table that routes transactions to
    // shards marks it as busy.
    private bool IsUsedByTransactions(ulong dbKeyHash) => shard.Commits.Claims.HasOptimisticClaim(dbKeyHash)
        || (!shard.Routes.IsEmpty && shard.Routes.Find(dbKeyHash) is { IsBusy: true });

    /// <summary>
    /// Whether a key that the sampler did not report may be coalesced. Half of the capacity is reserved for the
    /// sampler's keys.
    /// </summary>
    private bool HasRoomFor(Request request) =>
        _all.Count < shard.Options.HotKeys.KeysMax / 2 || HasLane(request.DbKeyHash);

    private void UnpublishLaneIfUnavailable(CoalescedKey key)
    {
        if (!key.OffersLane && HasLane(key.Id))
            Volatile.Write(ref _lanes[key.Id % LanesMax], 0);
    }

    private CoalescedKey Add(Request request)
    {
        CoalescedKey key = _free.TryPop(out CoalescedKey? free) ? free : new CoalescedKey(shard, this);
        key.Assign(request);
        _byId.Add(key.Id, key);
        _all.Add(key);
        return key;
    }
}
