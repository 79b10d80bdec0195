using Torc.Core.Cells;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Operations;

/// <summary>
/// The blocked clients (BLPOP, XREAD BLOCK) that wait at a key's coordinator, each as a <see cref="LockOperation"/>.
/// When <see cref="AwaitedKeys"/> reports a write, the client that has waited longest is woken and locks the key. The
/// next one is woken only after that client has taken its element.
/// </summary>
internal sealed class BlockedClients(AwaitedKeys awaited, KeyGate gate)
{
    private readonly Dictionary<ulong, List<LockOperation>> _byKey = [];
    private HashSet<ulong> _cancelled = [], _cancelledBefore = [];
    private long _turnedMicros;
    private long _redirectsUntilMicros;

    public IEnumerable<LockOperation> All => _byKey.Values.SelectMany(static waiting => waiting);

    public void Add(LockOperation operation)
    {
        if (!_byKey.TryGetValue(operation.GateKey, out List<LockOperation>? waiting))
            _byKey.Add(operation.GateKey, waiting = []);
        int place = waiting.Count;
        while (place > 0 && operation.CameBefore(waiting[place - 1]))
            place--;
        waiting.Insert(place, operation);
    }

    public void Remove(LockOperation operation)
    {
        List<LockOperation> waiting = _byKey[operation.GateKey];
        waiting.Remove(operation);
        if (waiting.Count == 0)
            _byKey.Remove(operation.GateKey);
    }

    /// <summary>The one of a hold, if it waits.</summary>
    public LockOperation? Find(ulong key, ulong hold) => _byKey.TryGetValue(key, out List<LockOperation>? waiting) ? waiting.Find(operation => operation.LockId == hold) : null;

    /// <summary>All are to be asked for again.</summary>
    public void EndSoon(long deadlineMicros)
    {
        foreach (LockOperation operation in All)
            operation.DeadlineMicros = Math.Min(operation.DeadlineMicros, deadlineMicros);
    }

    /// <summary>
    /// A key's coordinator also changes without a new map, for example when a node's disk recovers. Clients that stayed
    /// here would be overtaken by later clients at the new coordinator. So their waits end, and their nodes renew them
    /// there. This continues for one heartbeat interval, because those nodes may learn of the change later.
    /// </summary>
    public void OnViewChanged(Shard shard, ClusterView previous)
    {
        if (!shard.View.HasSameCoordinators(previous))
            _redirectsUntilMicros = shard.Deadline(shard.Options.HeartbeatIntervalMs);
    }

    /// <summary>Lets the waits for keys with another coordinator expire. See <see cref="OnViewChanged"/>.</summary>
    public void Redirect(Shard shard)
    {
        if (shard.Now.MonotonicMicros >= _redirectsUntilMicros)
            return;
        foreach (LockOperation operation in All)
        {
            Request request = operation.Request;
            int coordinator = Router.Coordinator(
                shard.View, request.RoutedKind, request.Partition, shard.CanServe(request), request.IsLocal);
            if (coordinator != shard.View.Self && coordinator != Router.None)
                operation.DeadlineMicros = shard.Now.MonotonicMicros;
        }
    }

    /// <summary>A hold was let go that is not there: it may be on its way, or queue for its key.</summary>
    public void Cancel(ulong key, ulong hold) => _cancelled.Add(StableHash.Combine(key, hold));

    public bool IsCancelled(ulong key, ulong hold) =>
        (_cancelled.Count > 0 || _cancelledBefore.Count > 0) && StableHash.Combine(key, hold) is var name && (_cancelled.Contains(name) || _cancelledBefore.Contains(name));

    /// <summary>No hold is on its way for longer than <paramref name="lifeMicros"/>.</summary>
    public void OnTick(Instant now, long lifeMicros)
    {
        if (now.MonotonicMicros - _turnedMicros < lifeMicros)
            return;
        _turnedMicros = now.MonotonicMicros;
        (_cancelledBefore, _cancelled) = (_cancelled, _cancelledBefore);
        _cancelled.Clear();
    }

    /// <summary>Looks at the keys that have changed.</summary>
    public void Wake()
    {
        while (awaited.TryTake(out ulong key, out RowKind kind))
        {
            if (!_byKey.TryGetValue(key, out List<LockOperation>? waiting) || waiting.Find(operation => operation.AwaitedKind == kind) is not { } first)
                continue;
            // That client wakes the next one when it is done, and must not be overtaken.
            if (gate.WaitersOf(key).First?.Value is LockOperation { WasWoken: true })
                continue;
            Remove(first);
            first.Wake(gate.EnterFirst(first));
        }
    }
}
