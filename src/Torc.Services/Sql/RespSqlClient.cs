using System.Text;
using Torc.Commands.Sql;
using Torc.Hosting.Clients;
using Torc.Node.Clients.Access;
using Torc.Platform.Runtime;
using Torc.Sql;
using Torc.Sql.Wire;

namespace Torc.Services.Sql;

/// <summary>
/// The SQL session of a Redis connection (the outer connection) that has sent TORC.SQL. Statements run one at a time,
/// through a separate inner connection.
/// </summary>
internal sealed class RespSqlClient(SqlRunner runner, ClientConnection outer) : SqlClient(runner, outer.Id)
{
    private const int ShownBytesMax = 4_096;

    private volatile RespSql? _sql;
    private Identity _identity;
    private Task _lastCall = Task.CompletedTask;

    protected override long RowsRead => _sql?.RowsRead ?? 0;

    /// <summary>Starts a statement on a SQL thread. The caller holds the outer connection's lock.</summary>
    internal void Begin(SqlCall call)
    {
        byte[] text = call.Arguments[0], reply = [];
        var finished = new TaskCompletionSource();
        _lastCall = finished.Task;
        BeginStatement(Encoding.UTF8.GetString(text, 0, Math.Min(text.Length, ShownBytesMax)));
        Runner.Threads.Run(() => reply = Run(call), error =>
        {
            if (error is not null)
                reply = Encoding.UTF8.GetBytes($"-ERR {error.Message.ReplaceLineEndings(" ")} (SQLSTATE {SqlState.Internal})\r\n");
            MarkIdle();
            finished.SetResult();
            outer.WithSession(_ => call.Answer(reply, HostClock.Now));
        });
    }

    /// <summary>Cancels any running statement and ends the session, after the outer connection has closed.</summary>
    internal async Task Close()
    {
        MarkDisconnected();
        try
        {
            await _lastCall;
            await Runner.Threads.Run(EndSession);
        }
        finally
        {
            Runner.Remove(this);
        }
    }

    private byte[] Run(SqlCall call)
    {
        // If the inner connection was killed during a transaction, keep the session until the client ends that
        // transaction. Otherwise the later statements would commit without the earlier ones.
        if (_sql is null || _identity != call.Identity || (Inner!.Client.IsClosed && !_sql.IsInTransaction))
        {
            EndSession();
            Inner = Runner.Connect(outer.Address, outer.Session.LocalAddress, certificate: null);
            bool isLoggedIn = false;
            Inner.Client.WithSession(session => (isLoggedIn, session.Name) = (session.Login.TryActFor(call.Identity), $"sql-of-{Id}"));
            if (!isLoggedIn)
            {
                EndSession();
                return "-NOPERM the user of this connection no longer exists (SQLSTATE 42501)\r\n"u8.ToArray();
            }
            Runner.LimitMemory();
            (_sql, _identity) = (new RespSql(this), call.Identity);
        }
        Inner.Client.WithSession(session => (session.ReadLevel, session.WriteLevel) = (call.ReadLevel, call.WriteLevel));
        return _sql.Run(call.Arguments, call.Protocol);
    }

    private void EndSession()
    {
        RespSql? sql = _sql;
        _sql = null;
        Inner?.Client.End("its client disconnected");
        sql?.Dispose();
    }
}
