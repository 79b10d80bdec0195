using Torc.Protocols.Resp;

namespace Torc.Sql;

/// <summary>The resource limits of one statement. Error messages refer to the settings in parentheses.</summary>
public sealed record SqlLimits
{
    /// <summary>The maximum running time (<c>sql-timeout-ms</c>).</summary>
    public int TimeoutMs { get; init; } = 60_000;

    /// <summary>The maximum number of rows read (<c>sql-rows-read-max</c>).</summary>
    public long RowsReadMax { get; init; } = 1_000_000_000;

    /// <summary>The maximum size of the rows held outside of SQLite (<c>sql-memory-max</c>).</summary>
    public long MemoryBytesMax { get; init; } = 512L << 20;
}

/// <summary>
/// The environment of an SQL session: a connection to the store, authenticated as the session's user, and clocks. Calls
/// block, so a session needs its own thread while a statement runs.
/// </summary>
public interface ISqlHost
{
    SqlLimits Limits { get; }

    string User { get; }

    /// <summary>The client's connection ID.</summary>
    long Id { get; }

    long WallMicros { get; }

    long MonotonicMicros { get; }

    /// <summary>Whether the running statement has been canceled.</summary>
    bool IsCancelled { get; }

    /// <summary>
    /// Sends commands in one pipeline and waits for all their RESP2 replies. Canceling the statement makes a scan
    /// return early with an error.
    /// </summary>
    /// <exception cref="SqlException">The connection has ended.</exception>
    RespValue[] Call(ReadOnlySpan<byte> commands, int count);

    void Sleep(int milliseconds);

    /// <summary>Fills the span with cryptographically secure random bytes.</summary>
    void FillRandom(Span<byte> bytes);

    /// <summary>Returns the TZif file of a zone such as Europe/London, or null if there is none.</summary>
    byte[]? ReadTimeZone(string name);
}
