using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.HotKeys.Coalescing;
using Torc.Node.Replication.HotKeys.Detection;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.HotKeys;

/// <summary>
/// Combines the hot keys that each shard's <see cref="HotKeySampler"/> has found. Any thread may use it.
/// </summary>
public sealed class NodeHotKeys(TorcNode node)
{
    private HotKeyTracking? _tracking;

    public CoalescingCounts Coalescing =>
        Shards.Aggregate(default(CoalescingCounts), static (sum, shard) => sum + shard.Coalescing.Counts);

    /// <summary>The measurement begun by HOTKEYS START. Null before that command, and after HOTKEYS RESET.</summary>
    internal HotKeyTracking? Tracking => Volatile.Read(ref _tracking);

    /// <summary>The busiest keys of every shard, with their load per second.</summary>
    internal IEnumerable<HotKey> All =>
        Shards.SelectMany(shard => shard.Sampler.Sketch.Keys(Databases, 1 / shard.Sampler.Seconds));

    /// <summary>The approximate period over which the figures are averaged.</summary>
    internal double Seconds => Shards.Select(static shard => shard.Sampler.Seconds).DefaultIfEmpty(1).Max();

    /// <summary>The combined load of all keys, per second.</summary>
    internal KeyLoad Total => Shards.Aggregate(
        default(KeyLoad), static (sum, shard) => sum + (shard.Sampler.Sketch.Total * (1 / shard.Sampler.Seconds)));

    /// <summary>The highest sampling ratio among the shards. A ratio of N samples one in N inputs.</summary>
    internal int SampleRatio => Shards.Select(static shard => shard.Sampler.Ratio).DefaultIfEmpty(1).Max();

    internal DatabaseMapping Databases => node.View.Map?.StorageIds ?? DatabaseMapping.Identity;

    /// <summary>The shards that have been opened so far.</summary>
    private IEnumerable<Shard> Shards => node.Shards.Where(static shard => shard is not null);

    /// <summary>Returns this node's hottest keys, in descending order of load.</summary>
    public IReadOnlyList<HotKey> Top(int count, HotKeyOrder order) => HotKey.Top(All, count, order);

    /// <summary>
    /// Returns whether the request's key has a lane, the queue in which a hot key's requests wait to be coalesced.
    /// Lanes are indexed by a hash of the database and the key.
    /// </summary>
    internal bool HasLane(Request request) => node.Shards[node.ShardOf(request.Partition)].Coalescing.HasLane(request.DbKeyHash);

    /// <summary>Replaces the current measurement. Returns false if another connection replaced it first.</summary>
    internal bool TryReplace(HotKeyTracking? expected, HotKeyTracking? next) =>
        Interlocked.CompareExchange(ref _tracking, next, expected) == expected;
}
