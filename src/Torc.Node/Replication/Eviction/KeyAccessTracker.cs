using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;
using Torc.Storage.Eviction;

namespace Torc.Node.Replication.Eviction;

/// <summary>
/// Decides which requests count as an access to a key, and supplies the access time for OBJECT IDLETIME. The time comes
/// from this node's monotonic clock, so a wrong wall clock cannot make a key look idle. Only the node that answers a
/// read stores the time in the record. The other replicas in the quorum just mark the key as used, for eviction.
/// </summary>
internal sealed class KeyAccessTracker
{
    private const long MicrosPerSecond = 1_000_000;

    /// <summary>
    /// The monotonic time, in seconds, of the shard's current turn (batch of inputs). It starts at 1, because 0 means
    /// "never accessed".
    /// </summary>
    public uint NowSeconds { get; private set; }

    public void BeginTurn(Instant now) => NowSeconds = (uint)(now.MonotonicMicros / MicrosPerSecond) + 1;

    /// <summary>
    /// Returns whether a request counts as an access to its key, as in Redis. An existence check does not count, and
    /// with CLIENT NO-TOUCH only TOUCH does.
    /// </summary>
    public static bool IsAccess(Request request) =>
        !request.Spec.Has(CommandFlags.NoTouch)
        && (request.Session is not { NoTouch: true } || request.Spec.Has(CommandTraits.AlwaysTouches));

    /// <summary>
    /// Returns the approximate access frequency of the request's key, or null unless the eviction policy is LFU.
    /// </summary>
    public static int? FrequencyOf(ShardCore shard, Request request) =>
        shard.Options.Eviction.Order == EvictionOrder.Frequency ? shard.Store.Cache.RecentAccessesOf(request.KeyHash) : null;

    /// <summary>Returns the idle time since an access, or null if the key was never accessed (0).</summary>
    public long? SecondsSince(uint second) => second == 0 ? null : NowSeconds - second;
}
