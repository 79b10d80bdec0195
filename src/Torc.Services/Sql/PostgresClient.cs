using System.Buffers;
using System.IO.Pipelines;
using System.Security.Cryptography;
using System.Text;
using Microsoft.AspNetCore.Connections;
using Torc.Base;
using Torc.Hosting.Clients;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;
using Torc.Protocols.Resp;
using Torc.Sql;
using Torc.Sql.Wire;

namespace Torc.Services.Sql;

/// <summary>
/// A PostgreSQL protocol connection, from authentication onward. It runs commands through an internal Redis connection,
/// whose ID and lifetime it shares. The socket is read even while a statement runs, so that a disconnect is noticed.
/// </summary>
internal sealed class PostgresClient : SqlClient, IPostgresClient
{
    private const int ReadAheadBytesMax = 1 << 20;

    private readonly ConnectionContext _connection;
    private readonly InnerConnection _inner;
    private readonly Pipe _readAhead = new(new PipeOptions(
        readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: ReadAheadBytesMax,
        resumeWriterThreshold: ReadAheadBytesMax / 2, minimumSegmentSize: 16 << 10, useSynchronizationContext: false));

    private volatile PostgresSession? _session;
    private volatile bool _isEnding;

    internal PostgresClient(SqlRunner runner, ConnectionContext connection, InnerConnection inner)
        : base(runner, inner.Client.Id)
    {
        (_connection, Inner, _inner) = (connection, inner, inner);
        CancelKey = new CancelRequest((int)(Id & int.MaxValue), BitConverter.ToInt32(RandomNumberGenerator.GetBytes(sizeof(int))));
    }

    internal CancelRequest CancelKey { get; }

    public override bool IsCancelled => base.IsCancelled || _inner.Client.IsClosed;

    protected override long RowsRead => _session?.RowsRead ?? 0;

    public void Begin(string text)
    {
        CheckPermission();
        BeginStatement(text);
    }

    public void Send(ReadOnlyMemory<byte> bytes)
    {
        long deadline = MonotonicMicros + (Runner.Settings.Get(SettingTable.OutputStallSeconds) * 1_000_000L);
        try
        {
            Task<FlushResult> sent = _connection.Transport.Output.WriteAsync(bytes).AsTask();
            while (!sent.Wait(InnerConnection.PollMs))
            {
                if (_inner.Client.IsClosed || MonotonicMicros > deadline)
                    _connection.Abort();
            }
            if (sent.Result.IsCompleted)
                MarkDisconnected();
        }
        catch (Exception error) when (error is AggregateException or IOException or InvalidOperationException or OperationCanceledException)
        {
            MarkDisconnected();
        }
    }

    /// <summary>
    /// Authenticates and opens the session, on a SQL thread. Without a password, the internal connection keeps its
    /// current user.
    /// </summary>
    internal void LogIn(Startup startup, byte[]? password)
    {
        if (password is not null)
        {
            using var command = new ByteWriter();
            command.ArrayHeader(3);
            command.Bulk("AUTH"u8);
            command.Bulk(Encoding.UTF8.GetBytes(startup.User));
            command.Bulk(password);
            if (Call(command.Written, 1)[0].IsError)
                throw new SqlException(SqlState.BadPassword,
                    $"password authentication failed for user {SqlException.Quote(startup.User)}")
                {
                    Hint = "SQL uses "
                    + "the users created with ACL SETUSER. The password of the user default is requirepass."
                };
        }
        CheckPermission();
        Runner.LimitMemory();
        _session = new PostgresSession(this, this);
        _session.Open(startup, CancelKey);
    }

    /// <summary>
    /// Serves the client until it disconnects or the internal connection closes. Returns true in the second case.
    /// </summary>
    internal async Task<bool> Serve(PauseCheck pause)
    {
        Task reading = ReadAhead();
        _ = _inner.Ended.ContinueWith(_ => _readAhead.Reader.CancelPendingRead(), TaskScheduler.Default);
        try
        {
            for (bool isOpen = true; isOpen;)
            {
                ReadResult read = await _readAhead.Reader.ReadAsync();
                if (read.IsCanceled || read.IsCompleted)
                    break;
                // After the process was paused, wait until the node's ACL users are up to date again.
                if (pause.IsDue && !await pause.WaitAndAdmit(CancellationToken.None))
                    break;
                await Runner.Threads.Run(() => isOpen = Receive(read.Buffer));
                _readAhead.Reader.AdvanceTo(read.Buffer.End);
            }
            return _inner.Client.IsClosed;
        }
        finally
        {
            _isEnding = true;
            await _readAhead.Reader.CompleteAsync();
            _connection.Transport.Input.CancelPendingRead();
            await reading;
        }
    }

    internal Task Close() => _session is { } session ? Runner.Threads.Run(session.Dispose) : Task.CompletedTask;

    private bool Receive(ReadOnlySequence<byte> bytes) => _session!.Receive(bytes.IsSingleSegment ? bytes.FirstSpan : bytes.ToArray());

    private void CheckPermission()
    {
        if (!_inner.Client.Session.Login.MayRunCommand("torc.sql", database: 0))
            throw new SqlException(SqlState.NoPrivilege,
                $"user {SqlException.Quote(User)} may not run SQL")
            {
                Hint = "Grant the permission with ACL SETUSER "
                + "and +torc.sql. The user also needs access to database 0."
            };
    }

    private async Task ReadAhead()
    {
        PipeReader input = _connection.Transport.Input;
        try
        {
            while (!_isEnding)
            {
                ReadResult read = await input.ReadAsync();
                foreach (ReadOnlyMemory<byte> piece in read.Buffer)
                    _readAhead.Writer.Write(piece.Span);
                input.AdvanceTo(read.Buffer.End);
                if ((await _readAhead.Writer.FlushAsync()).IsCompleted || read.IsCompleted)
                    break;
            }
        }
        catch (Exception error) when (LingeringClose.IsDisconnect(error))
        {
            // Treat a broken connection like a normal close.
        }
        MarkDisconnected();
        await _readAhead.Writer.CompleteAsync();
    }
}
