using Torc.Protocols.Resp;

namespace Torc.Sql;

/// <summary>What one statement may take. The names in brackets are the settings that its errors name.</summary>
public sealed record SqlLimits
{
    /// <summary>(<c>sql-timeout-ms</c>)</summary>
    public int TimeoutMs { get; init; } = 60_000;

    /// <summary>(<c>sql-rows-read-max</c>)</summary>
    public long RowsReadMax { get; init; } = 1_000_000_000;

    /// <summary>Of rows that it holds outside of SQLite (<c>sql-memory-max</c>).</summary>
    public long MemoryBytesMax { get; init; } = 512L << 20;
}

/// <summary>What SQL has of the world: a connection to the store as its user, and time. Calls block, so a session needs a thread for as long as a statement runs.</summary>
public interface ISqlHost
{
    SqlLimits Limits { get; }

    string User { get; }

    /// <summary>Of the client.</summary>
    long Id { get; }

    long WallMicros { get; }

    long MonotonicMicros { get; }

    /// <summary>The statement that runs is to end.</summary>
    bool IsCancelled { get; }

    /// <summary>Sends commands in one pipeline, and waits for all their replies, in RESP2. A cancel makes a scan answer early, with an error.</summary>
    /// <exception cref="SqlException">The connection has ended.</exception>
    RespValue[] Call(ReadOnlySpan<byte> commands, int count);

    void Sleep(int milliseconds);

    /// <summary>With bytes that nobody can guess.</summary>
    void FillRandom(Span<byte> bytes);

    /// <summary>Returns the TZif file of a zone such as Europe/London, or null if there is none.</summary>
    byte[]? ReadTimeZone(string name);
}
