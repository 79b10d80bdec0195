using Torc.Core.Replication;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// The options of a <see cref="ScatterGatherQuery"/>, which sends a task to each shard and collects the partial
/// results.
/// </summary>
/// <param name="TimeoutMs">The time limit for the whole query.</param>
internal sealed record GatherOptions(int TimeoutMs)
{
    /// <summary>
    /// A query-specific value that is sent with every task. For example, a search passes the revision of its index,
    /// because another node may have a different definition under the same index name.
    /// </summary>
    public ulong Argument { get; init; }

    /// <summary>Arguments that the shards receive after those of the client's command, or null.</summary>
    public byte[][]? AddedArguments { get; init; }

    /// <summary>The consistency level, or null for the connection's read level.</summary>
    public ConsistencyLevel? Level { get; init; }

    /// <summary>The partitions to query in ascending order, or null for all.</summary>
    public ushort[]? Partitions { get; init; }

    /// <summary>
    /// The maximum number of partitions per shard task. With a limit, each shard runs one task at a time, so that
    /// little work is lost if a node fails.
    /// </summary>
    public int PartitionsMax { get; init; } = int.MaxValue;

    /// <summary>
    /// Whether to spread the work evenly across all replicas. Otherwise the nearest replica does it, preferably this
    /// node.
    /// </summary>
    public bool BalancesAcrossReplicas { get; init; }

    /// <summary>
    /// Whether to check that the replicas have the same data before computing the result, instead of in parallel. This
    /// costs one more round trip, but a mismatch never forces the result to be computed again.
    /// </summary>
    public bool ComparesReplicasFirst { get; init; }

    /// <summary>
    /// Text for the timeout error, which usually names the option or setting that controls the limit.
    /// </summary>
    public string TimeoutHint { get; init; } = "TIMEOUT";

    /// <summary>
    /// Called before work is reassigned to other replicas. If it returns true, the query ends with
    /// <see cref="ScatterGatherQuery.IsOutdated"/> set.
    /// </summary>
    public Func<bool>? IsOutdated { get; init; }
}
