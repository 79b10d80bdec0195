using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Torc.Base;
using Torc.Commands.Memcached;
using Torc.Commands.Sentinel;
using Torc.Hosting.Shards;
using Torc.Hosting.Turns;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Platform.Sockets;

namespace Torc.Hosting.Clients;

/// <summary>
/// A client's socket and its session. One asynchronous reader consumes the input, while replies arrive on whichever
/// threads complete them. The lock <c>_gate</c> protects the session. Requests are added to the shards' queues under
/// that lock, which preserves their order, and the shards run after it is released.
/// </summary>
internal sealed class ClientConnection : IRequestSource
{
    /// <summary>
    /// The hard limit on replies that are buffered behind an earlier, unfinished command, and sent together when it
    /// finishes. Backpressure stops input well below this limit.
    /// </summary>
    private const long BufferedReplyBytesMax = 1L << 30;

    /// <summary>
    /// The hard limit on unsent replies for a client that is still reading. Backpressure stops input well below this
    /// limit.
    /// </summary>
    private const long WaitingBytesMax = 4L << 30;

    /// <summary>How long a client whose pending output exceeds its buffer limit may go without reading.</summary>
    private const long OverLimitSecondsMax = 10;

    /// <summary>How long to keep discarding the rest of an oversized command before closing the connection.</summary>
    private const long DiscardSecondsMax = 60;

    /// <summary>The longest pause in the input that is tolerated while an oversized command is discarded.</summary>
    private const long DiscardPauseSecondsMax = 5;

    /// <summary>A client that reads nothing for this long may be writing a whole pipeline first.</summary>
    private const long WritesFirstMicros = 500 * Instant.MicrosPerMs;

    /// <summary>A streamed reply pauses until the next tick while more output than this is unsent.</summary>
    private const long StreamedBytesMax = 4 << 20;

    /// <summary>Pub/sub messages are passed to the sender in batches of about this size.</summary>
    private const int SendBatchBytes = 32 * 1024;

    /// <summary>Shorter pauses of a throttled connection would cost more in wake-ups than they save.</summary>
    private const long ThrottlePauseMsMin = 10;

    private const string SubscriberIsSlow = "the subscriber reads too slowly and exceeded client-output-buffer-limit";

    private const long MicrosPerSecond = 1_000 * Instant.MicrosPerMs;

    private readonly ConnectionContext _connection;
    private readonly Session _session;
    private readonly MemcachedSession? _memcached; // Translates the memcached protocol for the session.
    private readonly RequestDispatch _dispatch;
    private readonly PipeSender _sender;
    private readonly ClientAccount _account; // Charges this connection's memory to the budget of all clients.
    private OutputLimits _limits;
    private SubscriberOutputLimit _subscriberLimit;
    private InputPacer _pacer;
    private readonly Lock _gate = new();
    private TaskCompletionSource? _whenDrained;
    private long _activeMicros = HostClock.MonotonicMicros;
    private long _sampledOutputBytes;
    private long _inputBytes;
    private long _outputBytes;
    private long _unreadBytes; // Received, but not yet consumed by the session.
    private long _reads;
    private long _writes;
    private bool _waitsForAll; // Reading has ended, and the reader waits until every command is answered.
    private long _discardingSinceMicros;
    private readonly CancellationTokenSource _ending = new();
    private volatile bool _closed;
    private volatile bool _isFinishing;
    private volatile bool _waitsForAdmission; // Input is waiting for memory, for its turn, or for a rate limit.
    private string _endReason = "";

    internal ClientConnection(
        ConnectionContext connection, Session session, ShardHost[] shards, BrokerHost broker, OutputLimits limits,
        ClientBudget budget)
    {
        _connection = connection;
        _session = session;
        _memcached = MemcachedPort.IsMemcached(connection) ? new MemcachedSession(session) : null;
        session.Broker.Client = this;
        _dispatch = new RequestDispatch(this, session, shards, broker);
        _limits = limits;
        Loop = (connection.Features.Get<IConnectionSocketFeature>() as LoopSocket)?.Loop;
        _sender = new PipeSender(connection.Transport.Output, Math.Max(limits.ReplyBytes, WaitingBytesMax), End, OnCaughtUp);
        _account = new ClientAccount(budget, session, _sender, UpdateAccount);
        session.OutputProbe = ProbeOutput;
    }

    internal long Id => _session.Id;

    internal Session Session => _session;

    internal string Address => _session.Address;

    /// <summary>
    /// Scratch state of <see cref="LoopDeliveries"/>, used by one thread at a time: the last batch of broker output
    /// that included this client, and the index of the client's last delivery in that batch.
    /// </summary>
    internal (long Turn, int Last) LastBrokerDelivery { get; set; }

    /// <summary>The event loop that serves the socket, or null if there is none.</summary>
    internal EventLoop? Loop { get; }

    internal string EndReason => _endReason;

    /// <summary>
    /// Detects that the process was suspended while input was waiting. Null if the node has no timer ticks with which
    /// to detect that.
    /// </summary>
    internal PauseCheck? Pause { private get; init; }

    internal long OpenedMicros { get; } = HostClock.MonotonicMicros;

    internal long ActiveMicros => Interlocked.Read(ref _activeMicros);

    internal long UnreadBytes => Interlocked.Read(ref _unreadBytes);

    internal int ReplyBytesMax { get; private set; } // The largest single write so far.

    internal long Descriptor => _connection.Features.Get<IConnectionSocketFeature>()?.Socket.Handle ?? -1;

    /// <summary>
    /// Whether the connection is closed or being aborted, in which case its queued requests are not run.
    /// </summary>
    public bool IsClosed => _closed || _endReason.Length > 0;

    internal long InputBytes => Interlocked.Read(ref _inputBytes);

    internal long OutputBytes => Interlocked.Read(ref _outputBytes);

    /// <summary>The number of reads from the connection.</summary>
    internal long Reads => Interlocked.Read(ref _reads);

    /// <summary>The number of writes to the connection.</summary>
    internal long Writes => Interlocked.Read(ref _writes);

    /// <summary>Applies new output buffer limits.</summary>
    internal void LimitOutput(OutputLimits limits)
    {
        _limits = limits;
        _sender.WaitingBytesMax = Math.Max(limits.ReplyBytes, WaitingBytesMax);
    }

    /// <summary>The client has stopped reading at least once, perhaps to write a whole pipeline first.</summary>
    internal bool WritesBeforeReading { get; private set; }

    /// <summary>
    /// Samples the unread output. Call it once each time the output memory is divided among clients, because it
    /// compares with the previous sample.
    /// </summary>
    internal OutputShares.Unread SampleOutput()
    {
        long bytes = WaitingBytes;
        bool isUnchanged = bytes > 0 && bytes == _sampledOutputBytes && !_sender.HasBackpressure;
        _sampledOutputBytes = bytes;
        return new OutputShares.Unread(bytes, isUnchanged);
    }

    /// <summary>Sets how much output may gather before commands have to wait (<see cref="OutputShares"/>).</summary>
    internal void AllowOutput(long bytes) =>
        _sender.BackpressureBytes = Math.Min(bytes, Math.Min(_limits.ReplyBytes, _account.OutputBytesMax));

    internal long WaitingBytes => _sender.WaitingBytes;

    internal long CommandsReceived => _session.CommandsReceived;

    /// <summary>
    /// The time of the client's last input, or 0 if the client is not idle because it is waiting for replies, messages
    /// or admission.
    /// </summary>
    internal long IdleSinceMicros =>
        _session.Outstanding > 0 || IsSubscriber || _waitsForAdmission ? 0 : Interlocked.Read(ref _activeMicros);

    /// <summary>
    /// Reads and runs commands until the client disconnects, sends QUIT, violates the protocol or exceeds a limit.
    /// </summary>
    internal async Task Run()
    {
        PipeReader input = _connection.Transport.Input;
        bool close = false;
        try
        {
            while (true)
            {
                ReadResult read;
                try
                {
                    read = await input.ReadAsync();
                }
                catch (ConnectionResetException) when (!IsClosed)
                {
                    break; // a client that closes without reading its replies still expects its commands to run
                }
                ReadOnlySequence<byte> bytes = read.Buffer;
                if (!bytes.IsEmpty && Pause is { IsDue: true })
                {
                    input.AdvanceTo(bytes.Start);
                    if (await Pause.WaitAndAdmit(_ending.Token))
                        continue;
                    End("it disconnected while this node was paused, so its waiting commands were dropped");
                    return;
                }
                if (ConsumeInput(ref bytes, out bool full, out close) is { } admission)
                {
                    input.AdvanceTo(bytes.Start);
                    await admission;
                    continue;
                }
                input.AdvanceTo(bytes.Start, full || close ? bytes.Start : bytes.End);
                if (close || _isFinishing || IsClosed || (read.IsCompleted && bytes.IsEmpty))
                    break;
                // Wait for a full session only if input is left over. A session also counts as full during an exclusive
                // command (one that runs alone). That usually ends its pipeline, so the next read can start at once.
                if (full && !bytes.IsEmpty)
                    await WhenDrained(all: false);
            }
            // Finish the replies even after the end of the input, because the client may have only half-closed the
            // connection.
            await WhenDrained(all: true);
            await _sender.WhenEmpty().WaitAsync(_ending.Token);
            if (close)
                await LingeringClose.Close(_connection.Transport);
        }
        catch (Exception error) when (LingeringClose.IsDisconnect(error))
        {
            // The connection was closed or aborted, so there is nothing more to send.
        }
        finally
        {
            Close();
        }
    }

    /// <summary>
    /// Ends the wait of a blocking command, and returns false if there is none. The caller holds the lock of its own
    /// connection, and two connections may unblock each other, so this method never waits for the lock. It also leaves
    /// the sending of replies and requests to a thread that holds no lock.
    /// </summary>
    internal bool Unblock(bool withError)
    {
        if (!_session.IsBlocked && !_session.IsAboutToBlock)
            return false;
        if (_gate.IsHeldByCurrentThread || !_gate.TryEnter())
        {
            PostToSession(session => session.Unblock(withError, HostClock.Now));
            return true;
        }
        try
        {
            if (!IsClosed)
                _session.Unblock(withError, HostClock.Now);
        }
        finally
        {
            _gate.Exit();
        }
        PostToSession(static _ => { });
        return true;
    }

    /// <summary>Resumes a command that was waiting for CLIENT PAUSE to end.</summary>
    internal void EndPause()
    {
        if (!_session.IsWaiting)
            return;
        PostToSession(static session =>
        {
            ReadOnlySequence<byte> nothing = ReadOnlySequence<byte>.Empty;
            session.Receive(ref nothing, HostClock.Now);
        });
    }

    private void PostToSession(Action<Session> act) =>
        ThreadPool.UnsafeQueueUserWorkItem(static state => state.Client.WithSession(state.Act), (Client: this, Act: act), preferLocal: false);

    /// <summary>
    /// Runs an action on the session under its lock, and sends the resulting requests and output. The caller must not
    /// hold any connection's lock.
    /// </summary>
    internal void WithSession(Action<Session> act)
    {
        int dispatched;
        TaskCompletionSource? reader;
        lock (_gate)
        {
            if (IsClosed)
                return;
            act(_session);
            dispatched = _dispatch.Queue();
            SendOutput();
            reader = TakeReaderIfDrained();
        }
        PumpAndResume(dispatched, reader);
    }

    /// <summary>Delivers replies from a shard's output. All of them must belong to this connection.</summary>
    internal void Deliver(Outbox outbox, ReadOnlySpan<SessionReply> replies, Instant now)
    {
        int dispatched;
        TaskCompletionSource? reader;
        lock (_gate)
        {
            if (IsClosed)
                return;
            DeliverToSession(outbox.ReplyBytes.Written, replies, now);
            if (_session.BufferedReplyBytes > BufferedReplyBytesMax)
            {
                End("too many bytes of replies are queued behind an unfinished command");
                return;
            }
            dispatched = _dispatch.Queue();
            SendOutput();
            _account.Update();
            reader = TakeReaderIfDrained();
        }
        PumpAndResume(dispatched, reader);
    }

    private void PumpAndResume(int dispatched, TaskCompletionSource? reader)
    {
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        if (reader is not null)
            ResumeReader(reader);
    }

    /// <summary>Delivers replies and messages from the pub/sub broker.</summary>
    internal void Deliver(Outbox outbox, ReadOnlySpan<Delivery> deliveries, Instant now)
    {
        ReadOnlySpan<byte> bytes = outbox.ReplyBytes.Written;
        int dispatched;
        TaskCompletionSource? reader;
        lock (_gate)
        {
            if (IsClosed)
                return;
            foreach (ref readonly Delivery delivery in deliveries)
            {
                // A delivery is either the reply to a request, whose bytes are in Head, or a pushed message.
                if (delivery.ReplyTo is { } request)
                    DeliverToSession(bytes, [SessionReply.Of(request, delivery.Head)], now);
                else
                    _session.Broker.Push(delivery, bytes);
                if (_session.Output.Length < SendBatchBytes)
                    continue;
                SendOutput();
                if (EndIfSlow())
                    return;
            }
            dispatched = _dispatch.Queue();
            SendOutput();
            reader = TakeReaderIfDrained();
        }
        EndIfSlow();
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        if (reader is not null)
            ResumeReader(reader);
    }

    /// <summary>
    /// Closes the connection if the client has been idle too long, has stopped reading its replies, or takes too long
    /// to finish an oversized command. An idle limit of 0 disables the idle check.
    /// </summary>
    internal void EndIfOverdue(long nowMicros, long idleSecondsMax, long stallSecondsMax)
    {
        long idleSince = IdleSinceMicros;
        if (idleSecondsMax > 0 && idleSince > 0 && nowMicros - idleSince > idleSecondsMax * MicrosPerSecond)
            End("it was idle for longer than the timeout setting allows");
        if (_waitsForAll && !_isFinishing && _session.QueryStartedMicros is > 0 and long since && nowMicros - since > MicrosPerSecond)
            End("it half-closed the connection while a long query was running");
        if (IsSubscriber)
        {
            if (_subscriberLimit.ShouldDisconnect(_limits, WaitingBytes, nowMicros))
                End(SubscriberIsSlow);
            return;
        }
        long stalledSince = _sender.StalledSinceMicros;
        long stalled = stalledSince > 0 ? nowMicros - stalledSince : 0;
        if (stalled > stallSecondsMax * MicrosPerSecond)
            End("it stopped reading its replies (client-output-stall-seconds)");
        else if (stalled > OverLimitSecondsMax * MicrosPerSecond && WaitingBytes > _limits.ReplyBytes)
            End("it stopped reading, and its pending replies exceeded client-output-buffer-limit");
        else if (stalled > WritesFirstMicros)
            WritesBeforeReading = true;
        long discardingSince = Interlocked.Read(ref _discardingSinceMicros);
        if (discardingSince > 0 && (nowMicros - discardingSince > DiscardSecondsMax * MicrosPerSecond
            || nowMicros - Interlocked.Read(ref _activeMicros) > DiscardPauseSecondsMax * MicrosPerSecond))
            AbandonOversizedCommand();
    }

    /// <summary>Aborts the connection immediately. Only the first reason is recorded.</summary>
    internal void End(string reason)
    {
        if (Interlocked.CompareExchange(ref _endReason, reason, "").Length > 0)
            return;
        _connection.Abort(new ConnectionAbortedException(reason));
        _connection.Transport.Input.CancelPendingRead();
        _ending.CancelAsync();
    }

    /// <summary>Stops reading input. The connection closes once the commands in flight are answered.</summary>
    internal void Finish()
    {
        _isFinishing = true; // A canceled read does not imply finishing, because RespListener.Start also cancels reads.
        _connection.Transport.Input.CancelPendingRead();
    }

    private bool IsSubscriber =>
        _session.Broker is { Subscriber.IsListening: true } || SentinelClient.Of(_session) is { IsSubscribed: true };

    /// <summary>Disconnects a subscriber whose pending output exceeds its limit, and returns whether it did.</summary>
    private bool EndIfSlow()
    {
        bool isSlow = IsSubscriber && SubscriberOutputLimit.ExceedsHardLimit(_limits, WaitingBytes);
        if (isSlow)
            End(SubscriberIsSlow);
        return isSlow;
    }

    /// <summary>Passes replies to the session. The caller must hold the lock.</summary>
    private void DeliverToSession(ReadOnlySpan<byte> bytes, ReadOnlySpan<SessionReply> replies, Instant now)
    {
        bool wasClosing = _session.CloseAfterOutput;
        while (!replies.IsEmpty)
        {
            replies = replies[_session.Deliver(bytes, replies, now)..];
            if (!replies.IsEmpty)
                SendOutput();
        }
        // A QUIT that waited behind a pipeline has run. The reader must wake up, but not under this lock.
        if (_session.CloseAfterOutput && !wasClosing)
            ThreadPool.QueueUserWorkItem(static connection => connection.Finish(), this, preferLocal: false);
        _memcached?.OnDelivered(now);
    }

    /// <summary>
    /// A client whose input is waiting may be writing a whole pipeline before it reads, so it gets its full allowance.
    /// </summary>
    private OutputState ProbeOutput() => _sender.HasEnded ? OutputState.Closed
        : _sender.UnsentBytes > StreamedBytesMax && (UnreadBytes == 0 || _sender.HasBackpressure) ? OutputState.Full
        : OutputState.Ready;

    private bool TakesCommands => _memcached?.TakesCommands ?? _session.TakesCommands;

    /// <summary>
    /// Passes input to the session and returns null. If the connection has to wait, consumes nothing and returns a task
    /// that completes when it may continue.
    /// </summary>
    private Task? ConsumeInput(ref ReadOnlySequence<byte> bytes, out bool full, out bool close)
    {
        full = false;
        close = false;
        long length = bytes.Length;
        int dispatched = 0;
        lock (_gate)
        {
            Instant now = EventLoop.CachedNow;
            Interlocked.Exchange(ref _activeMicros, now.MonotonicMicros);
            if (length > 0 && _session.UpdateThrottlePause(now) is > 0 and long pauseMicros)
                return WhenPauseIsOver(pauseMicros);
            InputBacklog? backlog = EventLoop.Current?.Backlog;
            // Connections with long pipelines take turns in the event loop's backlog, so that they do not starve
            // others.
            if (backlog is not null && _pacer.TryDefer(backlog, length))
                return WhenTurnComes(backlog, length);
            if (length > 0 && !_sender.HasBackpressure && !_account.TryAdmit())
                return WhenAdmitted();
            long accepted = _session.CommandsAccepted;
            long acceptedMax = accepted + InputPacer.CommandsMax(backlog);
            // Repeat if the session stopped only to flush its output. Consume no more input from a client that is not
            // reading its replies.
            do
            {
                if (_sender.HasBackpressure)
                    break;
                if (_memcached is null)
                    _session.Receive(ref bytes, now, acceptedMax);
                else
                    _memcached.Receive(ref bytes, now);
                if (EventLoop.Current is { } loop)
                    _dispatch.Stage(loop);
                else
                    dispatched += _dispatch.Queue();
                SendOutput();
            }
            while (!bytes.IsEmpty && TakesCommands && _session.CommandsAccepted < acceptedMax);
            _pacer.OnTaken(
                backlog, length - bytes.Length, _session.CommandsAccepted - accepted, _session.IsPipelineShareUsedUp);
            if (_session.IsSkippingOversizedCommand != (_discardingSinceMicros > 0))
                Interlocked.Exchange(ref _discardingSinceMicros, _session.IsSkippingOversizedCommand ? now.MonotonicMicros : 0);
            _account.OnInput(length - bytes.Length);
            full = !TakesCommands || _sender.HasBackpressure || _session.CommandsAccepted >= acceptedMax;
            close = _session.CloseAfterOutput;
        }
        Interlocked.Add(ref _inputBytes, length - bytes.Length);
        Volatile.Write(ref _unreadBytes, bytes.Length);
        Volatile.Write(ref _reads, _reads + 1); // Only the reader writes this field.
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        return null;
    }

    /// <summary>
    /// Waits for room in the client memory budget. The caller must hold the lock. The reader resumes asynchronously,
    /// because the budget signals it while other connections' locks are held.
    /// </summary>
    private Task WhenAdmitted()
    {
        var admitted = new TaskCompletionSource();
        _waitsForAdmission = true;
        _account.Wait(() => Admit(admitted));
        return admitted.Task.WaitAsync(_ending.Token);
    }

    /// <summary>
    /// Waits in the event loop's queue of deferred input. The caller must hold the lock. The reader resumes on the same
    /// loop, with no lock held.
    /// </summary>
    private Task WhenTurnComes(InputBacklog backlog, long inputBytes)
    {
        var turn = new TaskCompletionSource();
        _waitsForAdmission = true;
        if (_memcached is null)
            _session.OnInputDeferred(inputBytes);
        backlog.Add(() =>
        {
            EndAdmissionWait();
            backlog.OnTurn(CountInFlight, InputPacer.InFlightMax(_session.Node.Options.PipelinedCommandsMax));
            turn.SetResult();
        });
        return turn.Task.WaitAsync(_ending.Token);
    }

    private int CountInFlight() => IsClosed ? 0 : _session.Outstanding;

    private void EndAdmissionWait()
    {
        Interlocked.Exchange(ref _activeMicros, HostClock.MonotonicMicros);
        _waitsForAdmission = false;
    }

    /// <summary>
    /// Waits out a rate-limit pause. Drops the input of a client that has disconnected, because it would otherwise
    /// trickle in for minutes.
    /// </summary>
    private async Task WhenPauseIsOver(long micros)
    {
        if (_sender.HasEnded)
            End("it disconnected while it was throttled, so its waiting commands were dropped");
        var admitted = new TaskCompletionSource();
        _waitsForAdmission = true;
        long pauseMs = Math.Max(1 + (micros / Instant.MicrosPerMs), ThrottlePauseMsMin);
        using var timer = new Timer(_ => Admit(admitted), null, pauseMs, Timeout.Infinite);
        await admitted.Task.WaitAsync(_ending.Token);
    }

    /// <summary>Resumes the reader on its event loop.</summary>
    private void Admit(TaskCompletionSource admitted)
    {
        EndAdmissionWait();
        if (Loop is { } loop)
            loop.Post(admitted.SetResult);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static waiting => waiting.SetResult(), admitted, preferLocal: false);
    }

    /// <summary>
    /// Updates the memory accounting if the lock is free. The timer thread calls this, and must not wait for a busy
    /// connection.
    /// </summary>
    private void UpdateAccount()
    {
        if (!_gate.TryEnter())
            return;
        try
        {
            if (!_closed)
                _account.Update();
        }
        finally
        {
            _gate.Exit();
        }
    }

    /// <summary>
    /// Sends the session's output, and returns a large buffer to the pool. The caller must hold the lock, to keep the
    /// output in order.
    /// </summary>
    private void SendOutput()
    {
        const int retainedBytesMax = 64 * 1024;
        ByteWriter output = _memcached?.TakeOutput() ?? _session.Output;
        int length = output.Length;
        if (length == 0)
            return;
        Interlocked.Add(ref _outputBytes, length);
        _writes++;
        ReplyBytesMax = Math.Max(ReplyBytesMax, length);
        _sender.Send(output.Written);
        if (length > retainedBytesMax)
            output.Dispose();
        else
            output.Clear();
    }

    private void AbandonOversizedCommand()
    {
        lock (_gate)
        {
            if (IsClosed)
                return;
            _session.AbandonOversizedCommand(HostClock.Now);
            SendOutput();
        }
        Finish();
    }

    /// <summary>
    /// Completes when the session has room for many more commands and the client is reading its replies or, if
    /// <paramref name="all"/> is set, when every command is answered.
    /// </summary>
    private Task WhenDrained(bool all)
    {
        lock (_gate)
        {
            _waitsForAll = all;
            if (IsDrained)
                return Task.CompletedTask;
            _whenDrained = new TaskCompletionSource();
            return _whenDrained.Task.WaitAsync(_ending.Token);
        }
    }

    private bool IsDrained => _waitsForAll
        // As in Redis, a blocking command is abandoned when the client closes its side.
        ? (_session.Outstanding == 0 && !_session.HasExclusiveCommand) || _session.IsWaitingWithNoRepliesDue
        : ((_memcached?.TakesManyCommands ?? _session.TakesManyCommands) || _session.CloseAfterOutput) && !_sender.HasBackpressure;

    /// <summary>Returns the waiting reader if it can now resume, or null. The caller must hold the lock.</summary>
    private TaskCompletionSource? TakeReaderIfDrained()
    {
        if (_whenDrained is null || !IsDrained)
            return null;
        TaskCompletionSource reader = _whenDrained;
        _whenDrained = null;
        return reader;
    }

    /// <summary>
    /// Called when the client has read most of its pending output. The reader is resumed asynchronously, to avoid
    /// reentering the caller.
    /// </summary>
    private void OnCaughtUp()
    {
        if (EventLoop.Current is { } loop)
            loop.Post(ResumeReaderIfDrained);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static client => client.ResumeReaderIfDrained(), this, preferLocal: false);
    }

    private void ResumeReaderIfDrained()
    {
        TaskCompletionSource? reader;
        lock (_gate)
            reader = TakeReaderIfDrained();
        reader?.TrySetResult();
    }

    /// <summary>
    /// Resumes the reader: inline on an event loop, and otherwise on the thread pool, so that the calling thread is not
    /// delayed. The caller must not hold the lock.
    /// </summary>
    private static void ResumeReader(TaskCompletionSource reader)
    {
        if (EventLoop.Current is not null)
            reader.TrySetResult();
        else
            ThreadPool.UnsafeQueueUserWorkItem(static waiting => waiting.TrySetResult(), reader, preferLocal: false);
    }

    private void Close()
    {
        _sender.Dispose();
        int dispatched;
        lock (_gate)
        {
            _closed = true;
            _account.Close();
            _session.Close();
            dispatched = _dispatch.Queue();
            _session.Dispose();
            _memcached?.Dispose();
            _dispatch.QueueForBroker();
        }
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
    }
}
