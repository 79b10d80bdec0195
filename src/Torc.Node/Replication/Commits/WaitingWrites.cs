using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Operations;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Commits;

/// <summary>
/// Commands on a single key that wait, at their coordinator, for transactions that have locked or claimed the key.
/// They claim the key in turn (<see cref="KeyClaims"/>), and keep the claim while they run, so that a stream of
/// transactions cannot starve them.
/// </summary>
internal sealed class WaitingWrites(Shard shard)
{
    /// <summary>How long running commands keep their claim if no transaction wants the key.</summary>
    private const int UnopposedMsMax = 100;

    /// <summary>
    /// After this time a command goes ahead of optimistic transactions. They keep their priority across aborts, so a
    /// wide one could keep the key until the command times out.
    /// </summary>
    private const int YieldMsMax = 400;

    private static readonly Version Oldest = new(1, 0), Youngest = new(ulong.MaxValue, 0);

    private readonly Dictionary<ulong, KeyQueue> _queues = [];
    private KeyQueue? _starting;

    public bool IsEmpty => _queues.Count == 0;

    public bool HasWaiting(ulong gateKey) => _queues.GetValueOrDefault(gateKey)?.Waiting.Count > 0;

    public bool HasQueue(ulong gateKey) => _queues.ContainsKey(gateKey);

    /// <summary>Queues a write if transactions or other queued writes are ahead of it.</summary>
    public bool TryDefer(Request request)
    {
        KeyQueue? queue = IsEmpty ? null : _queues.GetValueOrDefault(request.GateKey);
        if ((queue is not null && queue == _starting)
            || !(queue?.Waiting.Count > 0 || IsTaken(request.GateKey, Youngest)))
            return false;
        queue ??= Add(request);
        if (queue.Waiting.Count >= shard.Options.WaitersPerKeyMax)
            shard.Replies.Error(request, CommandErrors.KeyBusy, refused: true);
        else
            queue.Waiting.Enqueue((DeferredRequest.Of(shard, request), shard.Now.MonotonicMicros));
        return true;
    }

    /// <summary>
    /// Claims a key ahead of all transactions if commands are already running on it. Each batch would preempt them, and
    /// make them start again one by one. The transactions' own claims keep new commands out, so the wait is short.
    /// </summary>
    public void ProtectRunning(ulong gateKey)
    {
        if (RunningOn(gateKey) is not { } request)
            return;
        if (!_queues.TryGetValue(gateKey, out KeyQueue? queue))
            _queues.Add(gateKey, queue = new KeyQueue(new ClaimedKey(request.Partition, gateKey)));
        queue.StartedMicros ??= shard.Now.MonotonicMicros;
        queue.Priority = Oldest;
        shard.Commits.Claims.Add(queue.Key, Claimants.Writes, Oldest);
    }

    /// <summary>Starts the commands whose turn has come, and withdraws the claims of those that are done.</summary>
    public void Advance()
    {
        if (IsEmpty)
            return;
        foreach (KeyQueue queue in _queues.Values.ToArray())
        {
            if (queue.StartedMicros is null && !MustWait(queue))
                Start(queue);
            if (queue.StartedMicros is not { } started)
                continue;
            bool isUnopposed = started < shard.Deadline(-UnopposedMsMax) && !IsTaken(queue.Key.GateKey, Youngest);
            if (isUnopposed || RunningOn(queue.Key.GateKey) is null)
                EndTurn(queue);
        }
    }

    public void OnTick()
    {
        if (IsEmpty)
            return;
        long lateMicros = shard.Deadline(-shard.Options.OperationTimeoutMs);
        foreach (KeyQueue queue in _queues.Values.ToArray())
        {
            while (queue.Waiting.Count > 0 && queue.Waiting.Peek().SinceMicros < lateMicros)
                GiveUp(queue);
            if (queue.StartedMicros is null && queue.Waiting.Count > 0
                && queue.Waiting.Peek().SinceMicros < shard.Deadline(-YieldMsMax))
                queue.Priority = Oldest;
            if (queue.Waiting.Count == 0 && shard.Gate.HolderOf(queue.Key.GateKey) is null)
                EndTurn(queue);
            else
                shard.Commits.Claims.Add(queue.Key, Claimants.Writes, queue.Priority);
        }
    }

    private void GiveUp(KeyQueue queue)
    {
        DeferredRequest request = queue.Waiting.Dequeue().Request;
        if (shard.Locks.HolderOf(queue.Key.GateKey) is null)
            request.Refuse(ErrorKinds.KeyLockedForClients);
        else
            request.GiveUp();
    }

    /// <summary>Commands never overtake an older hold, because its script would have to start again.</summary>
    private bool MustWait(KeyQueue queue) =>
        IsTaken(queue.Key.GateKey, queue.Priority)
        || shard.Commits.Claims.HasOlder(queue.Key.GateKey, queue.Age, own: Claimants.None, others: Claimants.Hold);

    /// <summary>A hold on this node does not count, because commands queue behind it in the key's gate.</summary>
    private bool IsTaken(ulong gateKey, Version priority)
    {
        if (shard.Locks.HolderOf(gateKey) is not { } holder)
            return shard.Commits.Claims.HasOlder(gateKey, priority, Claimants.Group, Claimants.Group | Claimants.Hold);
        holder.IsContended = true;
        return true;
    }

    private Request? RunningOn(ulong gateKey) =>
        shard.Gate.HolderOf(gateKey) is MutationOperation operation and not LockOperation ? operation.Request : null;

    private KeyQueue Add(Request request)
    {
        var queue = new KeyQueue(new ClaimedKey(request.Partition, request.GateKey));
        _queues.Add(request.GateKey, queue);
        Claim(queue);
        return queue;
    }

    private void Claim(KeyQueue queue)
    {
        queue.StartedMicros = null;
        queue.Age = shard.Clock.Stamp(shard.Now, Version.None);
        queue.Priority = queue.Age;
        shard.Commits.Claims.Add(queue.Key, Claimants.Writes, queue.Priority);
    }

    private void Start(KeyQueue queue)
    {
        queue.StartedMicros = shard.Now.MonotonicMicros;
        _starting = queue;
        while (queue.Waiting.Count > 0)
            queue.Waiting.Dequeue().Request.Resume(null);
        _starting = null;
    }

    private void EndTurn(KeyQueue queue)
    {
        shard.Commits.Claims.Remove(queue.Key, Claimants.Writes, queue.Priority);
        if (queue.Waiting.Count > 0)
            Claim(queue);
        else
            _queues.Remove(queue.Key.GateKey);
    }

    private sealed class KeyQueue(ClaimedKey key)
    {
        public ClaimedKey Key => key;

        public Queue<(DeferredRequest Request, long SinceMicros)> Waiting { get; } = new();

        /// <summary>The timestamp of the current claim, which is its priority unless that was raised.</summary>
        public Version Age { get; set; }

        public Version Priority { get; set; }

        /// <summary>When the commands that made the current claim started, or null while they wait.</summary>
        public long? StartedMicros { get; set; }
    }
}
