using System.Security.Cryptography;
using Torc.Commands.Sql;
using Torc.Protocols.Resp;
using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Runtime;
using Torc.Sql;

namespace Torc.Server.Services.Sql;

/// <summary>
/// A connection that uses SQL, through the PostgreSQL port or TORC.SQL. It tracks the running statement and its
/// cancellation.
/// </summary>
internal abstract class SqlClient(SqlRunner runner, long id) : ISqlHost
{
    private const int ShownLettersMax = 1_024;

    private volatile Work? _work;
    private volatile bool _isGone;

    public SqlLimits Limits => runner.Limits;

    public string User => Inner?.Client.Session.Login.UserText ?? "";

    public long Id => id;

    public long WallMicros => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public long MonotonicMicros => HostClock.MonotonicMicros;

    public virtual bool IsCancelled => _isGone || _work is { IsCancelled: true };

    internal bool IsAtWork => _work is not null;

    internal InnerConnection? Inner { get; private protected set; }

    internal RunningStatement? Running => _work is { } work
        ? new RunningStatement(id, (MonotonicMicros - work.SinceMicros) / 1_000, RowsRead, work.Text[..Math.Min(work.Text.Length, ShownLettersMax)])
        : null;

    protected SqlRunner Runner => runner;

    protected abstract long RowsRead { get; }

    public RespValue[] Call(ReadOnlySpan<byte> commands, int count) => Inner!.Call(commands, count, () => IsCancelled);

    public void Sleep(int milliseconds)
    {
        for (int left = milliseconds; left > 0 && !IsCancelled; left -= InnerConnection.PollMs)
            Thread.Sleep(Math.Min(left, InnerConnection.PollMs));
    }

    public void FillRandom(Span<byte> bytes) => RandomNumberGenerator.Fill(bytes);

    public byte[]? ReadTimeZone(string name) => TimeZoneFiles.Read(name);

    /// <summary>Marks the connection as idle, so that cancel requests are ignored until the next statement.</summary>
    public void Rest() => _work = null;

    /// <summary>Cancels the running statement. Returns false if there is none. Thread-safe.</summary>
    internal bool TryCancel()
    {
        if (_work is not { } work)
            return false;
        work.IsCancelled = true;
        return true;
    }

    /// <summary>
    /// Records the start of a statement. An earlier cancellation stays in effect until <see cref="Rest"/>.
    /// </summary>
    protected void WorkOn(string text)
    {
        Work work = _work ?? new Work();
        (work.Text, work.SinceMicros) = (text, MonotonicMicros);
        _work = work;
    }

    /// <summary>Cancels the current and all future statements, because the client has disconnected.</summary>
    protected void Abandon() => _isGone = true;

    private sealed class Work
    {
        internal volatile bool IsCancelled;

        internal string Text { get; set; } = "";

        internal long SinceMicros { get; set; }
    }
}
