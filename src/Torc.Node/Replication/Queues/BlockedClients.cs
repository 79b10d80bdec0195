using Torc.Core.Rows;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Queues;

/// <summary>
/// The blocked clients (BLPOP, XREAD BLOCK) that wait at a key's coordinator. Each is a <see cref="HoldOperation"/>, a
/// request for a hold (an exclusive lock at the coordinator). When <see cref="AwaitedKeys"/> reports a write, the
/// client that has waited longest is woken and takes the hold. The next client is woken only after the first has taken
/// its element.
/// </summary>
/// <remarks>
/// A wait expires regularly, and the client's node then sends a new one. The client keeps its place in between: no
/// later client is served until the new wait has arrived, or <see cref="RenewalMsMax"/> have passed.
/// </remarks>
internal sealed class BlockedClients(AwaitedKeys awaited, KeyGate gate)
{
    /// <summary>How long a place is kept for a client that may have left, plus a round trip between sites.</summary>
    private const int RenewalMsMax = 100;

    private readonly Dictionary<ulong, List<KeptPlace>> _keptPlaces = [];
    private readonly Queue<KeptPlace> _keptPlacesByAge = new();
    private readonly Dictionary<ulong, List<HoldOperation>> _byKey = []; // by a hash of database and key
    private HashSet<ulong> _cancelled = [], _cancelledBefore = []; // two generations, rotated by OnTick
    private long _rotatedMicros;
    private long _redirectsUntilMicros;

    public IEnumerable<HoldOperation> All => _byKey.Values.SelectMany(static waiting => waiting);

    public IEnumerable<HoldOperation> On(ulong key) => _byKey.GetValueOrDefault(key) ?? [];

    public void Add(HoldOperation operation)
    {
        if (!_byKey.TryGetValue(operation.DbKeyHash, out List<HoldOperation>? waiting))
            _byKey.Add(operation.DbKeyHash, waiting = []);
        int index = waiting.Count;
        while (index > 0 && operation.CameBefore(waiting[index - 1]))
            index--;
        waiting.Insert(index, operation);
    }

    public void Remove(HoldOperation operation)
    {
        List<HoldOperation> waiting = _byKey[operation.DbKeyHash];
        waiting.Remove(operation);
        if (waiting.Count == 0)
            _byKey.Remove(operation.DbKeyHash);
    }

    /// <summary>Keeps the place of a client whose wait has expired.</summary>
    public void KeepPlace(HoldOperation expired)
    {
        long untilMicros = expired.Shard.Deadline(expired.Shard.View.AddWanRoundTrips(RenewalMsMax, 1));
        var place = new KeptPlace(expired.DbKeyHash, expired.AwaitedKind, expired.Awaited.SinceMs, untilMicros);
        if (!_keptPlaces.TryGetValue(place.Key, out List<KeptPlace>? places))
            _keptPlaces.Add(place.Key, places = []);
        places.Add(place);
        _keptPlacesByAge.Enqueue(place);
    }

    /// <summary>Frees the place that was kept for a wait, if any. The wait must be first in its key's queue.</summary>
    public void OnRenewed(HoldOperation wait)
    {
        if (_keptPlaces.GetValueOrDefault(wait.DbKeyHash)?.Find(
            place => place.Kind == wait.AwaitedKind && place.SinceMs == wait.Awaited.SinceMs) is { } kept)
            Free(kept);
    }

    /// <summary>Whether the data in a row is for a client that has waited longer than the given one.</summary>
    public bool HasEarlierClient(HoldOperation wait, in RowView row)
    {
        if (!wait.Awaited.TakesData)
            return false;
        HoldOperation? first =
            _byKey.GetValueOrDefault(wait.DbKeyHash)?.Find(other => other.AwaitedKind == wait.AwaitedKind);
        return FindPlaceBefore(wait) is not null
            || (first is not null && first.CameBefore(wait) && first.Awaited.IsMetBy(row, isLive: true));
    }

    private KeptPlace? FindPlaceBefore(HoldOperation wait) => _keptPlaces.GetValueOrDefault(wait.DbKeyHash)?.Find(
        place => place.Kind == wait.AwaitedKind && place.SinceMs < wait.Awaited.SinceMs);

    private void Free(KeptPlace place)
    {
        if (!_keptPlaces.TryGetValue(place.Key, out List<KeptPlace>? places) || !places.Remove(place))
            return;
        if (places.Count == 0)
            _keptPlaces.Remove(place.Key);
        if (place.HasDelayedOthers)
            awaited.MarkReady(place.Key, place.Kind);
    }

    /// <summary>Returns the waiting operation with the given hold ID, or null.</summary>
    public HoldOperation? Find(ulong key, ulong holdId) =>
        _byKey.TryGetValue(key, out List<HoldOperation>? waiting)
        ? waiting.Find(operation => operation.HoldId == holdId)
        : null;

    /// <summary>
    /// Makes all waits end by the deadline. The clients stay blocked, because the nodes that they are connected to then
    /// send new hold requests.
    /// </summary>
    public void EndWaitsBy(long deadlineMicros)
    {
        foreach (HoldOperation operation in All)
            operation.DeadlineMicros = Math.Min(operation.DeadlineMicros, deadlineMicros);
    }

    /// <summary>
    /// Starts redirecting blocked clients if coordinators have changed, as they can without a new cluster map when a
    /// node's disk recovers. Clients that stayed here would be overtaken by later clients at the new coordinator. So
    /// their waits end, and their nodes send new requests there. This continues for one heartbeat interval, because
    /// those nodes may learn of the change later.
    /// </summary>
    public void OnViewChanged(ShardCore shard, ClusterView previous)
    {
        if (!shard.View.HasSameCoordinators(previous))
            _redirectsUntilMicros = shard.Deadline(shard.Options.HeartbeatIntervalMs);
    }

    /// <summary>Lets the waits for keys with another coordinator expire. See <see cref="OnViewChanged"/>.</summary>
    public void Redirect(ShardForQueues shard)
    {
        if (shard.Now.MonotonicMicros >= _redirectsUntilMicros)
            return;
        foreach (HoldOperation operation in All)
        {
            Request request = operation.Request;
            int coordinator = Router.Coordinator(
                shard.View, request.RoutedKind, request.Partition, shard.CanServe(request), request.HasLocalLevel);
            if (coordinator != shard.View.Self && coordinator != Router.None)
                operation.DeadlineMicros = shard.Now.MonotonicMicros;
        }
    }

    /// <summary>
    /// Records the release of a hold that has not been granted, because its request is still in flight or queued for
    /// the key.
    /// </summary>
    public void Cancel(ulong key, ulong holdId) => _cancelled.Add(StableHash.Combine(key, holdId));

    public bool IsCancelled(ulong key, ulong holdId) =>
        (_cancelled.Count > 0 || _cancelledBefore.Count > 0)
            && StableHash.Combine(key, holdId) is var hash
            && (_cancelled.Contains(hash) || _cancelledBefore.Contains(hash));

    /// <summary>
    /// Discards old places and cancellations. A hold request is never in flight for longer than
    /// <paramref name="lifeMicros"/>.
    /// </summary>
    public void OnTick(Instant now, long lifeMicros)
    {
        while (_keptPlacesByAge.TryPeek(out KeptPlace? oldest) && oldest.UntilMicros <= now.MonotonicMicros)
            Free(_keptPlacesByAge.Dequeue());
        if (now.MonotonicMicros - _rotatedMicros < lifeMicros)
            return;
        _rotatedMicros = now.MonotonicMicros;
        (_cancelledBefore, _cancelled) = (_cancelled, _cancelledBefore);
        _cancelled.Clear();
    }

    /// <summary>Wakes the first matching waiter of each key that has been written.</summary>
    public void Wake()
    {
        while (awaited.TryTake(out ulong key, out RowKind kind))
        {
            if (!_byKey.TryGetValue(key, out List<HoldOperation>? waiting)
                || waiting.Find(operation => operation.AwaitedKind == kind) is not { } first)
                continue;
            // A client that was already woken wakes the next one when it is done, and must not be overtaken.
            if (gate.WaitersOf(key).First?.Value is HoldOperation { WasWoken: true })
                continue;
            if (FindPlaceBefore(first) is { } place)
            {
                place.HasDelayedOthers = true;
                continue;
            }
            Remove(first);
            first.Wake(gate.EnterFirst(first)); // goes to the front of the key's queue
        }
    }

    private sealed class KeptPlace(ulong key, RowKind kind, long sinceMs, long untilMicros)
    {
        public ulong Key => key;

        public RowKind Kind => kind;

        public long SinceMs => sinceMs;

        public long UntilMicros => untilMicros;

        /// <summary>Whether data has arrived, for which a later client must be woken once this is free.</summary>
        public bool HasDelayedOthers { get; set; }
    }
}
