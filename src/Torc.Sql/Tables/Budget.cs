namespace Torc.Sql.Tables;

/// <summary>Tracks the time, rows and memory that one statement uses, and enforces their limits.</summary>
/// <param name="timeoutMs">The server's timeout, or the session's statement_timeout if that is lower.</param>
internal sealed class Budget(ISqlHost host, long timeoutMs)
{
    private long _startMicros = host.MonotonicMicros;
    private long _heldBytes;
    private long _replyBytes;
    private long _othersBytes;

    /// <summary>The number of rows read so far. Other threads may read this property.</summary>
    public long RowsRead { get; private set; }

    public long ElapsedMicros => host.MonotonicMicros - _startMicros;

    public long MsLeft => timeoutMs - (ElapsedMicros / 1_000);

    public long BytesLeft => host.Limits.MemoryBytesMax - _heldBytes - _othersBytes;

    /// <summary>The memory that the statement holds while it waits for its client.</summary>
    public long BytesWhilePaused => _heldBytes + _replyBytes;

    /// <summary>Restarts the timeout after a wait for the client, because that wait does not count.</summary>
    public void RestartTimeout() => _startMicros = host.MonotonicMicros;

    /// <summary>
    /// Sets the memory of the session's other paused results (open cursors and portals), which share this statement's
    /// limit.
    /// </summary>
    public void SetOtherResultsBytes(long othersBytes) => _othersBytes = othersBytes;

    /// <summary>Throws if the statement was canceled or has timed out.</summary>
    public void CheckTimeout()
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

    public void ChargeMemory(long bytes)
    {
        if ((_heldBytes += bytes) > host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory,
                $"the statement holds more than {host.Limits.MemoryBytesMax} bytes of rows (sql-memory-max)")
            {
                Hint = "Narrow the query with WHERE or LIMIT, or select fewer columns.",
            };
        CheckSharedMemoryLimit();
    }

    /// <summary>
    /// Records the size of a reply from the store, of which a scan holds one at a time. Replies have their own size
    /// limit, so they count only toward the total of several paused results (open cursors and portals).
    /// </summary>
    public void ChargeReplyMemory(long bytes)
    {
        _replyBytes = Math.Max(_replyBytes, bytes);
        CheckSharedMemoryLimit();
    }

    /// <summary>Records that the statement has released all rows that it held.</summary>
    public void ReleaseMemory() => _heldBytes = 0;

    public void CheckSharedMemoryLimit()
    {
        if (_othersBytes > 0 && BytesWhilePaused > 0 && _othersBytes + BytesWhilePaused > host.Limits.MemoryBytesMax)
            throw new SqlException(SqlState.OutOfMemory,
                $"the open cursors of this connection hold more than {host.Limits.MemoryBytesMax} bytes of rows "
                    + "(sql-memory-max)")
            {
                Hint = "Close some cursors, or narrow their queries.",
            };
    }
}
