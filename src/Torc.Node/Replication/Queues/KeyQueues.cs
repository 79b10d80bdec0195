// The requests that have reached a shard and cannot start yet because of their key, with the reason (WaitReason).
// Whatever removes a reason calls Resume, which routes the waiting requests again in their order of arrival. A request
// that then meets another obstacle waits again, so no reason has to know about the others.
//
// Each reason has its own queue on a key, because requests that wait for different things may pass each other: a read
// waits only for the transaction that has locked the key, while a write also waits for those that are next in line.
//
// A request here has not started. Once it runs as a KeyOperation, it waits in the KeyGate instead, where it can be
// batched into the write of the operation ahead (BatchedUpdates).

using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Queues;

/// <summary>Why a request waits in <see cref="KeyQueues"/>.</summary>
internal enum WaitReason
{
    /// <summary>
    /// An earlier write from this node is running as a Paxos proposal (<see cref="Paxos.OneRound.OneRoundOperation"/>).
    /// </summary>
    Proposal,

    /// <summary>The conflict policy of the database is being changed (<see cref="KeyspaceFence"/>).</summary>
    Fence,

    /// <summary>
    /// The key belongs to an unfinished transaction of the older commit protocol
    /// (<see cref="Transactions.LegacyCommits.PendingBatches"/>).
    /// </summary>
    LegacyBatch,

    /// <summary>
    /// A read waits for a prepared transaction (<see cref="PreparedPart"/>) that writes the key, and may have
    /// committed.
    /// </summary>
    Lock,

    /// <summary>A write waits for its turn among the transactions on the key (<see cref="WriteClaims"/>).</summary>
    Transactions,
}

internal sealed class KeyQueues(ShardForQueues shard)
{
    public string UnfinishedBatchError =>
        "UNAVAILABLE this key belongs to an unfinished transaction, and too few replicas respond to finish it; "
        + (shard.View.OutageAdvice ?? "try again later");

    private static readonly WaitReason[] Reasons = Enum.GetValues<WaitReason>();

    // Empty queues are removed.
    private readonly Dictionary<(ulong DbKeyHash, WaitReason Reason), Queue<Waiter>> _queues = [];

    public bool IsEmpty => _queues.Count == 0;

    public bool Has(ulong dbKeyHash, WaitReason reason) => !IsEmpty && _queues.ContainsKey((dbKeyHash, reason));

    /// <summary>When the first request in a queue began to wait, or null if there is none.</summary>
    public long? OldestMicros(ulong dbKeyHash, WaitReason reason) =>
        _queues.GetValueOrDefault((dbKeyHash, reason))?.Peek().SinceMicros;

    /// <summary>All requests that wait for a key, whatever the reason.</summary>
    public IEnumerable<Request> RequestsOn(ulong dbKeyHash) => Reasons
        .SelectMany(reason => _queues.GetValueOrDefault((dbKeyHash, reason)) ?? Enumerable.Empty<Waiter>())
        .Select(static waiter => waiter.Request);

    /// <summary>Queues a request, or refuses it if too many writes compete for its key.</summary>
    public void Add(Request request, WaitReason reason)
    {
        bool isLimited = reason is WaitReason.Proposal or WaitReason.Transactions;
        var waiter = new Waiter(request, shard.Now.MonotonicMicros);
        if (!_queues.TryGetValue((request.DbKeyHash, reason), out Queue<Waiter>? queue))
            _queues.Add((request.DbKeyHash, reason), new Queue<Waiter>([waiter]));
        else if (isLimited && queue.Count >= shard.Options.WaitersPerKeyMax)
            shard.Replies.Error(request, CommandErrors.KeyBusy, refused: true);
        else
            queue.Enqueue(waiter);
    }

    /// <summary>Routes the requests that wait for a key for this reason.</summary>
    public void Resume(ulong dbKeyHash, WaitReason reason)
    {
        if (IsEmpty || !_queues.Remove((dbKeyHash, reason), out Queue<Waiter>? queue))
            return;
        foreach ((Request request, _) in queue)
        {
            // Behind a transaction, a request stays with this coordinator, so that later ones cannot overtake it.
            bool stays = reason is not (WaitReason.Proposal or WaitReason.Fence)
                && shard.IsReplicaOf(request.Partition) && shard.CanServe(request);
            shard.Route(request, stays ? shard.View.Self : Router.None);
        }
    }

    /// <summary>Resumes the requests for databases that are no longer fenced.</summary>
    public void OnMapChanged()
    {
        foreach (((ulong dbKeyHash, WaitReason reason), Queue<Waiter> queue) in _queues.ToArray())
        {
            if (reason == WaitReason.Fence && !shard.View.Map!.IsFenced(queue.Peek().Request.Keyspace))
                Resume(dbKeyHash, reason);
        }
    }

    /// <summary>
    /// Refuses the requests that have timed out. Those behind a proposal are exempt, because the proposal has its own
    /// timeout.
    /// </summary>
    public void OnTick()
    {
        if (IsEmpty)
            return;
        foreach ((ulong dbKeyHash, WaitReason reason) in _queues.Keys.ToArray())
        {
            while (reason != WaitReason.Proposal && IsFirstLate(dbKeyHash, reason))
            {
                Request request = TakeFirst(dbKeyHash, reason);
                shard.Replies.Error(request, TimeoutErrorOf(request, reason), refused: true);
            }
        }
    }

    private bool IsFirstLate(ulong dbKeyHash, WaitReason reason) =>
        _queues.GetValueOrDefault((dbKeyHash, reason))?.Peek() is { } first && first.SinceMicros
        < shard.Deadline(-shard.Options.TimeoutMsFor(first.Request.IsClientRead, shard.Options.OperationTimeoutMs));

    private Request TakeFirst(ulong dbKeyHash, WaitReason reason)
    {
        Queue<Waiter> queue = _queues[(dbKeyHash, reason)];
        if (queue.Count == 1)
            _queues.Remove((dbKeyHash, reason));
        return queue.Dequeue().Request;
    }

    private string TimeoutErrorOf(Request request, WaitReason reason) => reason switch
    {
        WaitReason.Fence => $"BUSY the conflict policy of database {shard.View.Map!.StorageIds.DatabaseOf(request.Keyspace)} "
            + "is being changed; try again in a few seconds",
        WaitReason.Transactions when shard.Locks.HolderOf(request.DbKeyHash) is null => ErrorKinds.KeyLockedForClients,
        _ => UnfinishedBatchError,
    };

    private readonly record struct Waiter(Request Request, long SinceMicros);
}
