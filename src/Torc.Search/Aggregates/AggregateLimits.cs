namespace Torc.Search.Aggregates;

/// <summary>
/// The resource limits of an aggregation. They apply separately to each shard, and to the merge of the shards' results.
/// </summary>
/// <param name="RowsMax">The maximum number of rows in a sort or in the result.</param>
/// <param name="GroupsMax">The maximum number of groups in one <c>GROUPBY</c>.</param>
internal sealed record AggregateLimits(long RowsMax, long GroupsMax, long MemoryBytesMax)
{
    /// <summary>
    /// The maximum number of steps in a pipeline, and of arguments to a <c>GROUPBY</c> or <c>SORTBY</c>.
    /// </summary>
    public const int StepsMax = 128;

    /// <summary>The maximum number of columns in a row.</summary>
    public const int ColumnsMax = 1024;
}
