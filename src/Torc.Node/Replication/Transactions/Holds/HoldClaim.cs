using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Replication.Transactions.Holds;

/// <summary>
/// The claim of a <see cref="HoldOperation"/>. A hold reserves a key for a transaction, but blocks only the requests
/// that pass through the key's coordinator. Under contention it therefore also claims the key, which makes newer
/// optimistic transactions and plain writes on the other replicas wait.
/// </summary>
internal sealed class HoldClaim(ShardForHolds shard)
{
    /// <summary>
    /// Flags in the low bits of a hold ID. In order, they mean that the transaction was aborted before, that it holds
    /// other keys, that it has asked for another key just before this one, and, from cluster level 10 on, that it may
    /// move a value to another key, and that a chunked row should be loaded only if a command needs its content.
    /// </summary>
    public const ulong IsRetry = 1, HoldsOtherKeys = 2, RequestsOtherKeys = 4, MayMoveValue = 8, DefersLoad = 16,
        Flags = IsRetry | HoldsOtherKeys | RequestsOtherKeys | MayMoveValue | DefersLoad;

    /// <summary>Bounds the wait for older claims, because their owners may be waiting for this transaction.</summary>
    private const int YieldMsMax = 60;

    private ClaimedKey _key;
    private Version _priority;
    private long _yieldsUntilMicros;

    /// <summary>Claims the request's key, or renews the claim.</summary>
    public void ClaimOrRenew(Request request)
    {
        if (_priority.IsNone)
        {
            _key = new ClaimedKey(request.Partition, request.DbKeyHash);
            _priority = shard.Clock.Stamp(shard.Now, Version.None);
            _yieldsUntilMicros = shard.Deadline(shard.View.AddWanRoundTrips(YieldMsMax, 2));
        }
        shard.Commits.Claims.Add(_key, Claimants.Hold, _priority);
    }

    /// <summary>
    /// Claims the key if it is contended, and returns whether the hold should let older work go first.
    /// </summary>
    public bool MustYield(Request request, ulong holdId)
    {
        KeyClaims claims = shard.Commits.Claims;
        if ((holdId & IsRetry) == 0 && !claims.IsClaimed(request.DbKeyHash))
            return false;
        ClaimOrRenew(request);
        // Yield to this shard's optimistic transactions, and to all other shards' claims except those of WATCH.
        bool yields = (holdId & HoldsOtherKeys) == 0 && shard.Now.MonotonicMicros < _yieldsUntilMicros
            && claims.HasOlder(_key.DbKeyHash, _priority, own: Claimants.Optimistic, others: ~Claimants.Watch);
        shard.Locks.HasParkedWaiters |= yields;
        return yields;
    }

    public void Withdraw()
    {
        if (!_priority.IsNone)
            shard.Commits.Claims.Remove(_key, Claimants.Hold, _priority);
        _priority = Version.None;
    }
}
