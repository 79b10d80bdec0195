namespace Torc.Sql.Tables;

/// <summary>What one statement has taken, held against its limits.</summary>
/// <param name="timeoutMs">The host's limit, or the session's own if that is lower.</param>
internal sealed class Budget(ISqlHost host, long timeoutMs)
{
    private long _startMicros = host.MonotonicMicros;
    private long _heldBytes;
    private long _replyBytes;
    private long _othersBytes;

    /// <summary>Another thread may look.</summary>
    public long RowsRead { get; private set; }

    public long ElapsedMicros => host.MonotonicMicros - _startMicros;

    public long MsLeft => timeoutMs - (ElapsedMicros / 1_000);

    public long BytesLeft => host.Limits.MemoryBytesMax - _heldBytes - _othersBytes;

    /// <summary>The memory that the statement holds while it waits for its client.</summary>
    public long PausedBytes => _heldBytes + _replyBytes;

    /// <summary>It waited for its client, whose time does not count.</summary>
    public void Resume() => _startMicros = host.MonotonicMicros;

    /// <summary>From now on, the statement shares its memory limit with the session's other paused results.</summary>
    public void ShareWith(long othersBytes) => _othersBytes = othersBytes;

    public void Check()
    {
        if (host.IsCancelled)
            throw new SqlException(SqlState.Cancelled, "canceling statement due to user request");
        if (MsLeft <= 0)
            throw new SqlException(SqlState.Cancelled,
                $"canceling statement due to statement timeout: the limit is {timeoutMs} ms "
                    + $"({(timeoutMs < host.Limits.TimeoutMs ? "statement_timeout" : "sql-timeout-ms")})");
    }

    public void CountRows(long rows)
    {
        if ((RowsRead += rows) > host.Limits.RowsReadMax)
            throw new SqlException(SqlState.LimitExceeded,
                $"the statement reads more than {host.Limits.RowsReadMax} rows (sql-rows-read-max)")
            {
                Hint = "Narrow the query with WHERE on an indexed column.",
            };
    }

    public void Hold(long bytes)
    {
        if ((_heldBytes += bytes) > host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory,
                $"the statement holds more than {host.Limits.MemoryBytesMax} bytes of rows (sql-memory-max)")
            {
                Hint = "Narrow the query with WHERE or LIMIT, or select fewer columns.",
            };
        CheckShared();
    }

    /// <summary>
    /// A scan holds one reply of the store at a time. Replies have a limit of their own, so they count only when
    /// several paused results add up.
    /// </summary>
    public void HoldReply(long bytes)
    {
        _replyBytes = Math.Max(_replyBytes, bytes);
        CheckShared();
    }

    /// <summary>All that it held was let go.</summary>
    public void Release() => _heldBytes = 0;

    public void CheckShared()
    {
        if (_othersBytes > 0 && PausedBytes > 0 && _othersBytes + PausedBytes > host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory,
                $"the open cursors of this connection hold more than {host.Limits.MemoryBytesMax} bytes of rows "
                    + "(sql-memory-max)")
            {
                Hint = "Close some cursors, or narrow their queries.",
            };
    }
}
