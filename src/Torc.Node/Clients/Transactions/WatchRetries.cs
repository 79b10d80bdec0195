using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Commits;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Tracks a connection's attempts from WATCH to EXEC, and decides when WATCH claims its keys
/// (<see cref="WatchClaim"/>). A claim is a short lease that makes competing clients queue. WATCH claims after repeated
/// aborts, and keeps claiming for as long as it has to wait behind other clients.
/// </summary>
/// <remarks>
/// An attempt is "prompt" if EXEC follows WATCH within the length of a lease. A claim for a slower attempt is wasted:
/// it delays other clients, and expires before EXEC. Aborts of slow attempts still lead to a claim, because contention
/// may be what slowed them, but each wasted claim raises the number of such aborts that the next claim requires.
/// </remarks>
internal sealed class WatchRetries
{
    private const int AbortsBeforeClaim = 2, BackoffFactor = 4, AbortsMax = 2048, ClaimedKeysMax = 64;

    private List<WatchClaim>? _claims;
    private Version _priority; // kept after an abort, so that the connection keeps its place in the queue
    private long _watchedMicros;
    private int _aborts, _promptAborts, _abortsNeeded = AbortsBeforeClaim;
    private bool _isPrompt;

    /// <summary>
    /// The timestamp of the connection's claims, or None if it has none. Among competing transactions, the oldest
    /// timestamp goes first.
    /// </summary>
    public Version Priority => _claims is null ? Version.None : _priority;

    /// <summary>Returns the claim that a WATCH has to wait for, or null.</summary>
    public WatchClaim? TryClaim(PlanContext context, List<byte[]> keys)
    {
        Session session = context.Session;
        ClusterMap map = session.View.Map!;
        bool isDue = _promptAborts >= AbortsBeforeClaim || _aborts >= _abortsNeeded;
        if (!isDue || keys.Count == 0 || session.WatchedKeyCount + keys.Count > ClaimedKeysMax
            || map.Level < ClusterLevel.WatchClaims || !session.Node.MayHaveOtherReplicas)
            return null;
        byte keyspace = context.Databases.StorageIdOf(context.Call.Keyspace);
        var claim = new WatchClaim([.. keys.Select(ToClaimedKey)], _priority, _claims is null && !_priority.IsNone);
        (_claims ??= []).Add(claim);
        return claim;

        // A claim identifies a key by its partition and a hash of the database and the key.
        ClaimedKey ToClaimedKey(byte[] key) =>
            new((ushort)map.PartitionOf(Slots.Of(key)), Request.DbKeyHashOf(keyspace, StableHash.Hash64(key)));
    }

    public void OnWatched(Instant now)
    {
        _watchedMicros = now.MonotonicMicros;
        if (_claims is not null)
            _priority = _claims[^1].Priority;
    }

    // The limit is the lease, extended for the latency between sites (data centers), less one round trip.
    public void OnExecStarted(Session session) => _isPrompt = session.Now.MonotonicMicros - _watchedMicros
        < session.View.AddWanRoundTrips(WatchClaim.LeaseMs, WatchClaim.LeaseRoundTrips - 1) * Instant.MicrosPerMs;

    /// <summary>Called when an EXEC with watched keys has ended. Releases the claims for the next client.</summary>
    public void OnExecEnded(PlanContext context, bool isAborted)
    {
        if (_claims is not null && !_isPrompt)
            OnClaimWasted();
        else if (isAborted)
            OnAborted();
        else
            OnSucceeded();
        foreach (WatchClaim claim in _claims ?? Enumerable.Empty<WatchClaim>())
        {
            claim.Release();
            context.SendWork(claim, claim.Partition);
        }
        _claims = null;
    }

    /// <summary>The connection has stopped watching without an EXEC.</summary>
    public void OnUnwatched()
    {
        if (_claims is null)
            return;
        _claims.ForEach(static claim => claim.Release());
        _claims = null;
        OnClaimWasted();
    }

    private void OnAborted()
    {
        _aborts = Math.Min(_aborts + 1, AbortsMax);
        _promptAborts = Math.Min(_promptAborts + (_isPrompt ? 1 : 0), AbortsMax);
    }

    private void OnSucceeded()
    {
        if (_isPrompt)
            _abortsNeeded = AbortsBeforeClaim;
        Reset(keepsClaiming: _claims?.Exists(static claim => claim.HasWaited) == true);
    }

    private void OnClaimWasted()
    {
        _abortsNeeded = Math.Min(_abortsNeeded * BackoffFactor, AbortsMax);
        Reset(keepsClaiming: false);
    }

    private void Reset(bool keepsClaiming)
    {
        _aborts = 0;
        _promptAborts = keepsClaiming ? AbortsBeforeClaim : 0;
        _priority = Version.None;
    }
}
