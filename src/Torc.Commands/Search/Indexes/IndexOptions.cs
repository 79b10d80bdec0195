using Torc.Core.Maps;
using Torc.Search.Running;

namespace Torc.Commands.Search.Indexes;

/// <summary>The tunables of indexes and their queries.</summary>
public sealed record IndexOptions
{
    /// <summary>The longest query timeout, which also applies to a query that asks for no limit.</summary>
    public const int TimeoutMsMax = 3_600_000;

    /// <summary>The highest value of <see cref="SearchLimits.ResultsMax"/>.</summary>
    public const int ResultsLimitMax = 100_000_000;

    /// <summary>The timeout of a query without the TIMEOUT option. 0 means <see cref="TimeoutMsMax"/>.</summary>
    public int TimeoutMs { get; init; } = 10_000;

    public SearchLimits Limits { get; init; } = SearchLimits.Default;

    /// <summary>The memory limit for all indexes of this node, divided evenly among its shards.</summary>
    public long IndexBytesMax { get; init; } = long.MaxValue;

    /// <summary>
    /// The rows per second that this node may scan to build indexes, divided evenly among its shards.
    /// </summary>
    public int BuildRowsPerSecondMax { get; init; } = 100_000;

    public int CursorsMax { get; init; } = 1_024;

    /// <summary>The idle time after which a cursor is deleted. MAXIDLE can shorten it.</summary>
    public int CursorIdleMsMax { get; init; } = 300_000;

    /// <summary>Flushing database 0 also drops all indexes, as in Redis.</summary>
    public bool FlushDropsIndexes { get; init; }

    /// <summary>The dialect for queries without DIALECT that this node receives, or null.</summary>
    public int? DefaultDialect { get; init; }

    /// <summary>Queries must name and load their fields as Redis requires.</summary>
    public bool HasStrictFields { get; init; }

    /// <summary>
    /// The limits for parsing a query. The newer syntax is disabled until the cluster level (the feature version that
    /// all nodes support) reaches 7, which added Redis 8 support.
    /// </summary>
    internal SearchLimits LimitsAt(int level) =>
        level < ClusterLevel.Redis8 ? Limits with { HasLevel7Syntax = false } : Limits;
}
