using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Replication.Transactions.Commits;

/// <summary>
/// Decides when single-key commands may run on a key that transactions have locked or claimed (reserved in order of
/// age, see <see cref="KeyClaims"/>). Until then they wait in <see cref="KeyQueues"/>. They claim the key too, and keep
/// the claim while they run, so that a stream of transactions cannot starve them. Keys are identified by a hash of the
/// database and the key.
/// </summary>
internal sealed class WriteClaims(ShardForCommits shard)
{
    /// <summary>How long running commands keep their claim if no transaction wants the key.</summary>
    private const int UnopposedMsMax = 100;

    /// <summary>
    /// After this time a command goes ahead of optimistic transactions. They keep their priority across aborts, so a
    /// transaction on many keys could otherwise keep the key until the command times out.
    /// </summary>
    private const int YieldMsMax = 400;

    private static readonly Version Oldest = new(1, 0), Youngest = new(ulong.MaxValue, 0);

    private readonly Dictionary<ulong, WriteClaim> _claims = [];
    private ulong? _startingKey; // the key whose commands are being resumed, and must not be queued again

    public bool IsEmpty => _claims.Count == 0;

    public bool HasWaiting(ulong dbKeyHash) => shard.Queues.Has(dbKeyHash, WaitReason.Transactions);

    public bool HasClaim(ulong dbKeyHash) => _claims.ContainsKey(dbKeyHash);

    /// <summary>Queues a write if transactions or other queued writes are ahead of it.</summary>
    public bool TryDefer(Request request)
    {
        ulong dbKeyHash = request.DbKeyHash;
        if (dbKeyHash == _startingKey || !(HasWaiting(dbKeyHash) || IsTaken(dbKeyHash, Youngest)))
            return false;
        if (!HasClaim(dbKeyHash))
            Renew(Add(request));
        shard.Queues.Add(request, WaitReason.Transactions);
        return true;
    }

    /// <summary>
    /// Claims a key ahead of all transactions if commands are already running on it. Otherwise each transaction's
    /// commit would preempt them, and make them start again one by one. The transactions' own claims keep new commands
    /// out, so the wait is short.
    /// </summary>
    public void ClaimForRunningWrites(ulong dbKeyHash)
    {
        if (RunningOn(dbKeyHash) is not { } request)
            return;
        WriteClaim claim = _claims.GetValueOrDefault(dbKeyHash) ?? Add(request);
        claim.StartedMicros ??= shard.Now.MonotonicMicros;
        claim.Priority = Oldest;
        shard.Commits.Claims.Add(claim.Key, Claimants.Writes, Oldest);
    }

    /// <summary>Starts the commands whose turn has come, and withdraws the claims of those that are done.</summary>
    public void Advance()
    {
        if (IsEmpty)
            return;
        foreach (WriteClaim claim in _claims.Values.ToArray())
        {
            if (claim.StartedMicros is null && !MustWait(claim))
                Start(claim);
            if (claim.StartedMicros is not { } started)
                continue;
            bool isUnopposed = started < shard.Deadline(-shard.View.AddWanRoundTrips(UnopposedMsMax, 2))
                && !IsTaken(claim.Key.DbKeyHash, Youngest);
            if (isUnopposed || RunningOn(claim.Key.DbKeyHash) is null)
                EndTurn(claim);
        }
    }

    public void OnTick()
    {
        if (IsEmpty)
            return;
        foreach (WriteClaim claim in _claims.Values.ToArray())
        {
            long? sinceMicros = shard.Queues.OldestMicros(claim.Key.DbKeyHash, WaitReason.Transactions);
            if (claim.StartedMicros is null && sinceMicros < shard.Deadline(-YieldMsMax))
                claim.Priority = Oldest;
            if (sinceMicros is null && shard.KeyGate.HolderOf(claim.Key.DbKeyHash) is null)
                EndTurn(claim);
            else
                shard.Commits.Claims.Add(claim.Key, Claimants.Writes, claim.Priority);
        }
    }

    /// <summary>
    /// Whether the commands must keep waiting. They never overtake an older hold (a transaction's lock at the key's
    /// coordinator), because that transaction would have to start again.
    /// </summary>
    private bool MustWait(WriteClaim claim) =>
        IsTaken(claim.Key.DbKeyHash, claim.Priority)
        || shard.Commits.Claims.HasOlder(claim.Key.DbKeyHash, claim.Age, own: Claimants.None, others: Claimants.Hold);

    /// <summary>
    /// Whether a transaction has locked the key or has an older claim. A hold on this node does not count, because
    /// commands already wait behind it in the key's queue.
    /// </summary>
    private bool IsTaken(ulong dbKeyHash, Version priority)
    {
        if (shard.Locks.HolderOf(dbKeyHash) is not { } holder)
            // Of this shard's claims, only those of optimistic transactions count.
            return shard.Commits.Claims.HasOlder(dbKeyHash, priority, Claimants.Optimistic, ~Claimants.Writes);
        holder.IsContended = true;
        return true;
    }

    private Request? RunningOn(ulong dbKeyHash) =>
        shard.KeyGate.HolderOf(dbKeyHash) is MutationOperation operation and not HoldOperation ? operation.Request : null;

    private WriteClaim Add(Request request) =>
        _claims[request.DbKeyHash] = new WriteClaim(new ClaimedKey(request.Partition, request.DbKeyHash));

    /// <summary>Claims the next turn, behind all current claims.</summary>
    private void Renew(WriteClaim claim)
    {
        claim.StartedMicros = null;
        claim.Age = shard.Clock.Stamp(shard.Now, Version.None);
        claim.Priority = claim.Age;
        shard.Commits.Claims.Add(claim.Key, Claimants.Writes, claim.Priority);
    }

    private void Start(WriteClaim claim)
    {
        claim.StartedMicros = shard.Now.MonotonicMicros;
        _startingKey = claim.Key.DbKeyHash;
        shard.Queues.Resume(claim.Key.DbKeyHash, WaitReason.Transactions);
        _startingKey = null;
    }

    private void EndTurn(WriteClaim claim)
    {
        shard.Commits.Claims.Remove(claim.Key, Claimants.Writes, claim.Priority);
        if (HasWaiting(claim.Key.DbKeyHash))
            Renew(claim);
        else
            _claims.Remove(claim.Key.DbKeyHash);
    }

    private sealed class WriteClaim(ClaimedKey key)
    {
        public ClaimedKey Key => key;

        /// <summary>The timestamp of the current claim, which is its priority unless that was raised.</summary>
        public Version Age { get; set; }

        public Version Priority { get; set; }

        /// <summary>When the commands that made the current claim started, or null while they wait.</summary>
        public long? StartedMicros { get; set; }
    }
}
