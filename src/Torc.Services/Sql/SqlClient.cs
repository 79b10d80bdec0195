using System.Security.Cryptography;
using Torc.Commands.Sql;
using Torc.Hosting.Clients;
using Torc.Platform.Runtime;
using Torc.Protocols.Resp;
using Torc.Sql;

namespace Torc.Services.Sql;

/// <summary>
/// A connection that uses SQL, through the PostgreSQL port or TORC.SQL. It tracks the running statement and its
/// cancellation.
/// </summary>
internal abstract class SqlClient(SqlRunner runner, long id) : ISqlHost
{
    private const int ShownCharsMax = 1_024;

    private volatile ActiveStatement? _active;
    private volatile bool _isDisconnected;

    public SqlLimits Limits => runner.Limits;

    public string User => Inner?.Client.Session.Login.UserText ?? "";

    public long Id => id;

    public long WallMicros => (DateTime.UtcNow - DateTime.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond;

    public long MonotonicMicros => HostClock.MonotonicMicros;

    public virtual bool IsCancelled => _isDisconnected || _active is { IsCancelled: true };

    internal bool IsBusy => _active is not null;

    /// <summary>The internal Redis connection through which statements read and write data.</summary>
    internal InnerConnection? Inner { get; private protected set; }

    internal RunningStatement? Running => _active is { } active
        ? new RunningStatement(id, (MonotonicMicros - active.SinceMicros) / 1_000, RowsRead, active.Text[..Math.Min(active.Text.Length, ShownCharsMax)])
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
    public void MarkIdle() => _active = null;

    /// <summary>Cancels the running statement. Returns false if there is none. Thread-safe.</summary>
    internal bool TryCancel()
    {
        if (_active is not { } active)
            return false;
        active.IsCancelled = true;
        return true;
    }

    /// <summary>
    /// Records the start of a statement. An earlier cancellation stays in effect until <see cref="MarkIdle"/>.
    /// </summary>
    protected void BeginStatement(string text)
    {
        ActiveStatement active = _active ?? new ActiveStatement();
        (active.Text, active.SinceMicros) = (text, MonotonicMicros);
        _active = active;
    }

    /// <summary>Cancels the current and all future statements, because the client has disconnected.</summary>
    protected void MarkDisconnected() => _isDisconnected = true;

    private sealed class ActiveStatement
    {
        internal volatile bool IsCancelled;

        internal string Text { get; set; } = "";

        internal long SinceMicros { get; set; }
    }
}
