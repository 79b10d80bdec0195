using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Torc.Platform.Runtime;
using Torc.Platform.Tls;
using Torc.Protocols.Resp;
using Torc.Sql;

namespace Torc.Hosting.Clients;

/// <summary>
/// An in-process client connection, through which SQL statements and HTTP requests run commands. It appears in CLIENT
/// LIST, and is subject to ACLs and CLIENT KILL like any other client. Only one thread may use it at a time.
/// </summary>
internal sealed class InnerConnection
{
    /// <summary>How often a waiting thread checks for cancellation.</summary>
    internal const int PollMs = 20;

    private static readonly RespReplyLimits Limits = new() { BulkBytesMax = 512 << 20, ReplyBytesMax = 1L << 30, ValuesMax = 32 << 20 };

    private readonly CallerScheduler _scheduler = new();
    private readonly Pipe _commands;
    private readonly Pipe _replies = new(new PipeOptions(
        readerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 4 << 20, resumeWriterThreshold: 2 << 20,
        useSynchronizationContext: false));
    private readonly RespReplyReader _reader;

    internal InnerConnection(
        ClientOpener open, ClientRegistry clients, string address, string localAddress, CertificateIdentity? identity,
        RespReplyLimits? limits = null)
    {
        _reader = new RespReplyReader(limits ?? Limits);
        _commands = new Pipe(new PipeOptions(readerScheduler: _scheduler, pauseWriterThreshold: 0, useSynchronizationContext: false));
        var context = new PipeContext { Transport = new InnerDuplexPipe(_commands.Reader, _replies.Writer) };
        context.Features.Set(identity);
        Client = open(context, clients.NextId(), address, localAddress, isClusterClient: false);
        Client.Session.LibraryName = "sql";
        clients.Add(Client);
        Ended = Serve(clients);
    }

    internal ClientConnection Client { get; }

    internal Task Ended { get; }

    /// <summary>The connection was closed because a reply exceeded its limits.</summary>
    internal bool WasReplyTooLarge { get; private set; }

    /// <summary>
    /// Sends commands in one pipeline and waits for all their replies. See <see cref="ISqlHost.Call"/>.
    /// </summary>
    internal RespValue[] Call(ReadOnlySpan<byte> commands, int count, Func<bool> isCancelled)
    {
        Send(commands);
        var replies = new RespValue[count];
        for (int taken = 0; taken < count;)
        {
            Task<ReadResult> read = _replies.Reader.ReadAsync().AsTask();
            while (!read.Wait(PollMs))
            {
                // Cancel from the calling thread, so that the cancellation cannot hit a later command. Among the
                // commands that SQL sends, only a scan can be interrupted.
                if (isCancelled())
                    Client.WithSession(static session => session.Unblock(withError: true, HostClock.Now));
            }
            taken += ParseReplies(read.Result, replies.AsSpan(taken));
        }
        return replies;
    }

    /// <summary>Runs one command without blocking a thread.</summary>
    internal async Task<RespValue> CallAsync(ReadOnlyMemory<byte> command)
    {
        Send(command.Span);
        var replies = new RespValue[1];
        for (int taken = 0; taken == 0;)
        {
            ReadResult read = await _replies.Reader.ReadAsync();
            await Task.Yield(); // Leave the event loop, which delivers the reply under the client's lock.
            taken = ParseReplies(read, replies);
        }
        return replies[0];
    }

    private void Send(ReadOnlySpan<byte> commands)
    {
        if (Client.IsClosed)
            throw ClosedError();
        _commands.Writer.Write(commands);
        _scheduler.Flush(_commands.Writer);
    }

    /// <summary>Parses the replies that have arrived, and returns their number.</summary>
    private int ParseReplies(ReadResult read, Span<RespValue> replies)
    {
        ReadOnlySequence<byte> bytes = read.Buffer;
        ReplyOutcome outcome = ReplyOutcome.Reply;
        int taken = 0;
        while (taken < replies.Length && (outcome = _reader.Read(ref bytes, out RespValue? reply, out _)) == ReplyOutcome.Reply)
            replies[taken++] = reply!;
        _replies.Reader.AdvanceTo(bytes.Start);
        bool isRefused = outcome is not (ReplyOutcome.Reply or ReplyOutcome.NeedMore);
        WasReplyTooLarge |= isRefused;
        if (isRefused)
            Client.End("a reply is too large for SQL");
        return taken < replies.Length && (read.IsCanceled || isRefused) ? throw ClosedError() : taken;
    }

    private SqlException ClosedError() => new(SqlState.ConnectionFailure,
        "the internal connection from SQL to the store was closed: "
        + $"{(Client.EndReason.Length > 0 ? Client.EndReason : "no reason was recorded")}");

    private async Task Serve(ClientRegistry clients)
    {
        try
        {
            await Client.Run();
        }
        finally
        {
            clients.Remove(Client);
            _replies.Reader.CancelPendingRead();
        }
    }

    private sealed record InnerDuplexPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    private sealed class PipeContext : DefaultConnectionContext
    {
        public override void Abort(ConnectionAbortedException abortReason)
        {
            // There is no socket to close.
        }
    }

    /// <summary>
    /// Runs the connection's reader inline on the thread that wrote the commands. Any other wake-up goes to the thread
    /// pool, because that thread may hold a client's lock.
    /// </summary>
    private sealed class CallerScheduler : PipeScheduler
    {
        private int _caller;

        internal void Flush(PipeWriter writer)
        {
            _caller = Environment.CurrentManagedThreadId;
            writer.FlushAsync().AsTask().Wait();
            _caller = 0;
        }

        public override void Schedule(Action<object?> action, object? state)
        {
            int self = Environment.CurrentManagedThreadId;
            (Interlocked.CompareExchange(ref _caller, 0, self) == self ? Inline : ThreadPool).Schedule(action, state);
        }
    }
}
