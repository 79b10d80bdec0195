namespace Torc.Search.Aggregates;

/// <summary>
/// Tracks the work, the memory and the first error of an aggregation on one shard or in the final merge. Code that
/// fails records the error here and returns an arbitrary value, and the main loop checks <see cref="Error"/> after each
/// row. A unit of work is about 10 ns.
/// </summary>
internal sealed class Budget(AggregateLimits limits)
{
    /// <summary>The work limit for one row, which is needed because processing a row cannot be interrupted.</summary>
    public const long RowWorkMax = 4_000_000;

    private const int BytesPerUnit = 8;

    private long _stepEnd, _rowEnd = RowWorkMax;

    public string? Error { get; private set; }

    public long WorkDone { get; private set; }

    public long Bytes { get; private set; }

    /// <summary>Whether the current time slice may process another row.</summary>
    public bool CanContinue => WorkDone < _stepEnd && Error is null;

    public void BeginStep(long work) => _stepEnd = WorkDone + work;

    public void BeginRow() => _rowEnd = ++WorkDone + RowWorkMax;

    /// <summary>Counts work that is already bounded, and so is exempt from the limit per row.</summary>
    public void AddWork(long work)
    {
        WorkDone += work;
        _rowEnd += work;
    }

    public void AddWorkForBytes(long bytes) => AddWork(bytes / BytesPerUnit);

    /// <summary>
    /// Charges work that depends on a row's contents. Call it first, and skip the work if it returns false.
    /// </summary>
    public bool Spend(long work)
    {
        WorkDone += work;
        if (WorkDone > _rowEnd)
            Fail($"a row is too costly to process: the limit is {RowWorkMax * BytesPerUnit / 1_000_000} MB of text read "
                + "and written, or the equivalent in group operations");
        return Error is null;
    }

    public bool SpendBytes(long bytes) => Spend(1 + bytes / BytesPerUnit);

    /// <summary>Accounts for retained memory. Pass a negative number when memory is released.</summary>
    public void AddMemory(long bytes)
    {
        Bytes += bytes;
        if (Bytes > limits.MemoryBytesMax)
            Fail($"the aggregate needs more than {limits.MemoryBytesMax} bytes (search-memory-max): "
                + "narrow the query, or load and group fewer fields");
    }

    public void CheckRows(long count)
    {
        if (count > limits.RowsMax)
            Fail($"the aggregate has more than {limits.RowsMax} rows (search-results-max): use LIMIT or WITHCURSOR");
    }

    public void CheckGroups(long count)
    {
        if (count > limits.GroupsMax)
            Fail($"the aggregate has more than {limits.GroupsMax} groups (search-groups-max): "
                + "narrow the query, or group by fewer fields");
    }

    public Value Fail(string message)
    {
        Error ??= $"ERR {message}";
        return Value.Missing;
    }
}
