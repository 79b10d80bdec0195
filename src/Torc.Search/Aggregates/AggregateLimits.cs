namespace Torc.Search.Aggregates;

/// <summary>What an aggregate may take: on each part, and once more where the partials are merged.</summary>
/// <param name="RowsMax">Rows that a sort or the result holds.</param>
/// <param name="GroupsMax">Of one <c>GROUPBY</c>.</param>
internal sealed record AggregateLimits(long RowsMax, long GroupsMax, long MemoryBytesMax)
{
    /// <summary>Steps of a pipeline; also the properties of a <c>GROUPBY</c> or <c>SORTBY</c>.</summary>
    public const int StepsMax = 128;

    /// <summary>Slots of a row.</summary>
    public const int ColumnsMax = 1024;
}
