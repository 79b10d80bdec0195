using System.Buffers;
using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Torc.Base;
using Torc.Commands.Memcached;
using Torc.Commands.Sentinel;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Server.Hosting.Shards;
using Torc.Server.Hosting.Turns;
using Torc.Server.Platform.Runtime;
using Torc.Server.Platform.Settings;
using Torc.Server.Platform.Sockets;

namespace Torc.Server.Hosting.Clients;

/// <summary>
/// One client's socket and its session. Input is read by one loop; replies come from whatever threads finish them. The
/// session has one lock, <c>_gate</c>: under it requests are put into the shards' queues, so that their order is kept, and
/// outside it the shards run.
/// </summary>
internal sealed class ClientConnection : IRequestSource
{
    /// <summary>Replies that wait for one in front of them, which may come late: commands are not taken long before. They go to the output together.</summary>
    private const long KeptBytesMax = 1L << 30;

    /// <summary>Replies that wait for a client that reads: commands are not taken long before.</summary>
    private const long WaitingBytesMax = 4L << 30;

    /// <summary>How long a client over the limit of waiting bytes may take none of them.</summary>
    private const long OverLimitSecondsMax = 10;

    /// <summary>How long the rest of a command over a limit may take to come, and how long nothing of it.</summary>
    private const long RefusedSecondsMax = 60;

    private const long RefusedPauseSecondsMax = 5;

    /// <summary>A client that reads nothing for this long may be writing a whole pipeline first.</summary>
    private const long WritesFirstMicros = 500 * Instant.MicrosPerMs;

    /// <summary>Messages that are copied to the sender in one piece.</summary>
    private const int SentTogetherBytes = 32 * 1024;

    /// <summary>Shorter pauses of a throttled connection would cost more in wake-ups than they save.</summary>
    private const long ThrottlePauseMsMin = 10;

    private const string SubscriberIsSlow = "the subscriber reads too slowly and exceeded client-output-buffer-limit";

    private const long MicrosPerSecond = 1_000 * Instant.MicrosPerMs;

    private readonly ConnectionContext _connection;
    private readonly Session _session;
    private readonly MemcachedSession? _memcached; // in front of the session
    private readonly RequestDispatch _dispatch;
    private readonly PipeSender _sender;
    private readonly ClientAccount _account;
    private OutputLimits _limits;
    private SubscriberOutputLimit _patience;
    private InputPacer _pacer;
    private readonly Lock _gate = new();
    private TaskCompletionSource? _whenRested;
    private long _activeMicros = HostClock.MonotonicMicros;
    private long _sampledOutputBytes;
    private long _inputBytes;
    private long _outputBytes;
    private long _unreadBytes; // of what came, those that the session has not taken
    private long _reads;
    private long _writes;
    private bool _waitsForAll;
    private long _refusingSinceMicros;
    private readonly CancellationTokenSource _ending = new();
    private volatile bool _closed;
    private volatile bool _isFinishing;
    private volatile bool _waitsForAdmission;
    private string _endReason = "";

    internal ClientConnection(
        ConnectionContext connection, Session session, ShardHost[] shards, BrokerHost broker, OutputLimits limits,
        ClientBudget budget)
    {
        _connection = connection;
        _session = session;
        _memcached = MemcachedPort.Has(connection) ? new MemcachedSession(session) : null;
        session.Broker.Client = this;
        _dispatch = new RequestDispatch(this, session, shards, broker);
        _limits = limits;
        Loop = (connection.Features.Get<IConnectionSocketFeature>() as LoopSocket)?.Loop;
        _sender = new PipeSender(connection.Transport.Output, Math.Max(limits.ReplyBytes, WaitingBytesMax), End, OnCaughtUp);
        _account = new ClientAccount(budget, session, _sender, UpdateAccount);
    }

    internal long Id => _session.Id;

    internal Session Session => _session;

    internal string Address => _session.Address;

    /// <summary>For <see cref="LoopDeliveries"/>, which one thread at a time uses: its last turn for this client, and the place of the last delivery in it.</summary>
    internal (long Turn, int Last) Delivered { get; set; }

    /// <summary>That serves its socket; null when no loop does.</summary>
    internal EventLoop? Loop { get; }

    internal string EndReason => _endReason;

    /// <summary>Null where the node has no ticks by which to notice a pause.</summary>
    internal PauseCheck? Pause { private get; init; }

    internal long OpenedMicros { get; } = HostClock.MonotonicMicros;

    internal long ActiveMicros => Interlocked.Read(ref _activeMicros);

    internal long UnreadBytes => Interlocked.Read(ref _unreadBytes);

    internal int ReplyBytesMax { get; private set; }

    internal long Descriptor => _connection.Features.Get<IConnectionSocketFeature>()?.Socket.Handle ?? -1;

    /// <summary>The client is gone, or is being sent away: what it asked for is not run any more.</summary>
    public bool IsClosed => _closed || _endReason.Length > 0;

    internal long InputBytes => Interlocked.Read(ref _inputBytes);

    internal long OutputBytes => Interlocked.Read(ref _outputBytes);

    /// <summary>Times that input came.</summary>
    internal long Reads => Interlocked.Read(ref _reads);

    /// <summary>Times that output left.</summary>
    internal long Writes => Interlocked.Read(ref _writes);

    /// <summary>Other limits on what waits for the client to read it.</summary>
    internal void LimitOutput(OutputLimits limits)
    {
        _limits = limits;
        _sender.WaitingBytesMax = Math.Max(limits.ReplyBytes, WaitingBytesMax);
    }

    /// <summary>The client has stopped reading at least once, perhaps to write a whole pipeline first.</summary>
    internal bool WritesFirst { get; private set; }

    /// <summary>Call it once for each division of the memory, because it compares with the previous call.</summary>
    internal OutputShares.Unread SampleOutput()
    {
        long bytes = WaitingBytes;
        bool isStill = bytes > 0 && bytes == _sampledOutputBytes && !_sender.IsBehind;
        _sampledOutputBytes = bytes;
        return new OutputShares.Unread(bytes, isStill);
    }

    /// <summary>Sets how much output may gather before commands have to wait (<see cref="OutputShares"/>).</summary>
    internal void AllowOutput(long bytes) =>
        _sender.BehindBytes = Math.Min(bytes, Math.Min(_limits.ReplyBytes, _account.OutputBytesMax));

    internal long WaitingBytes => _sender.WaitingBytes;

    internal long CommandsReceived => _session.CommandsReceived;

    /// <summary>When the client last sent something, or 0 while it waits for replies or messages: then it is not idle.</summary>
    internal long IdleSinceMicros =>
        _session.Outstanding > 0 || IsSubscriber || _waitsForAdmission ? 0 : Interlocked.Read(ref _activeMicros);

    /// <summary>Reads and runs commands until the client leaves, asked to, or broke the protocol or a limit.</summary>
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
                if (Take(ref bytes, out bool full, out close) is { } admission)
                {
                    input.AdvanceTo(bytes.Start);
                    await admission;
                    continue;
                }
                input.AdvanceTo(bytes.Start, full || close ? bytes.Start : bytes.End);
                if (close || _isFinishing || IsClosed || (read.IsCompleted && bytes.IsEmpty))
                    break;
                // Input may still come while the session takes none: a command that must be alone mostly is the last one.
                if (full && !bytes.IsEmpty)
                    await WhenRested(all: false);
            }
            // Also when the client closed its side: it may have closed only that one, and waits for its replies.
            await WhenRested(all: true);
            await _sender.WhenEmpty().WaitAsync(_ending.Token);
            if (close)
                await LingeringClose.Say(_connection.Transport);
        }
        catch (Exception error) when (LingeringClose.IsGone(error))
        {
            // The client is gone, or it was ended: nothing is left to say to it.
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
            ActSoon(session => session.Unblock(withError, HostClock.Now));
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
        ActSoon(static _ => { });
        return true;
    }

    /// <summary>CLIENT PAUSE is over: a command that it held goes on.</summary>
    internal void EndPause()
    {
        if (!_session.IsWaiting)
            return;
        ActSoon(static session =>
        {
            ReadOnlySequence<byte> nothing = ReadOnlySequence<byte>.Empty;
            session.Receive(ref nothing, HostClock.Now);
        });
    }

    private void ActSoon(Action<Session> act) =>
        ThreadPool.UnsafeQueueUserWorkItem(static asked => asked.Client.Act(asked.Act), (Client: this, Act: act), preferLocal: false);

    /// <summary>Under the lock, by a thread that holds no client's.</summary>
    internal void Act(Action<Session> act)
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
            reader = TakeReaderIfRested();
        }
        GoOn(dispatched, reader);
    }

    /// <summary>Delivers replies of an outbox, which are all this connection's.</summary>
    internal void Deliver(Outbox outbox, ReadOnlySpan<SessionReply> replies, Instant now)
    {
        int dispatched;
        TaskCompletionSource? reader;
        lock (_gate)
        {
            if (IsClosed)
                return;
            Take(outbox.ReplyBytes.Written, replies, now);
            if (_session.BufferedReplyBytes > KeptBytesMax)
            {
                End("too many bytes of replies are queued behind an unfinished command");
                return;
            }
            dispatched = _dispatch.Queue();
            SendOutput();
            _account.Update();
            reader = TakeReaderIfRested();
        }
        GoOn(dispatched, reader);
    }

    private void GoOn(int dispatched, TaskCompletionSource? reader)
    {
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        if (reader is not null)
            LetGoOn(reader);
    }

    /// <summary>Delivers what the broker has for this connection: replies and messages.</summary>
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
                if (delivery.Answered is { } request)
                    Take(bytes, [SessionReply.Of(request, delivery.Head)], now);
                else
                    _session.Broker.Push(delivery, bytes);
                if (_session.Output.Length < SentTogetherBytes)
                    continue;
                SendOutput();
                if (EndIfSlow())
                    return;
            }
            dispatched = _dispatch.Queue();
            SendOutput();
            reader = TakeReaderIfRested();
        }
        EndIfSlow();
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        if (reader is not null)
            LetGoOn(reader);
    }

    /// <summary>Ends a client that was idle too long (0: never), that takes none of its replies, or whose command over a limit does not end.</summary>
    internal void EndIfOverdue(long nowMicros, long idleSecondsMax, long stallSecondsMax)
    {
        long idleSince = IdleSinceMicros;
        if (idleSecondsMax > 0 && idleSince > 0 && nowMicros - idleSince > idleSecondsMax * MicrosPerSecond)
            End("it was idle for longer than the timeout setting allows");
        if (_waitsForAll && !_isFinishing && _session.QueryStartedMicros is > 0 and long since && nowMicros - since > MicrosPerSecond)
            End("it half-closed the connection while a long query was running");
        if (IsSubscriber)
        {
            if (_patience.HasEnded(_limits, WaitingBytes, nowMicros))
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
            WritesFirst = true;
        long refusingSince = Interlocked.Read(ref _refusingSinceMicros);
        if (refusingSince > 0 && (nowMicros - refusingSince > RefusedSecondsMax * MicrosPerSecond || nowMicros - Interlocked.Read(ref _activeMicros) > RefusedPauseSecondsMax * MicrosPerSecond))
            GiveUpRefused();
    }

    /// <summary>Ends the connection at once; the first reason counts.</summary>
    internal void End(string reason)
    {
        if (Interlocked.CompareExchange(ref _endReason, reason, "").Length > 0)
            return;
        _connection.Abort(new ConnectionAbortedException(reason));
        _connection.Transport.Input.CancelPendingRead();
        _ending.CancelAsync();
    }

    /// <summary>Takes no more input; the connection closes when the commands under way are answered.</summary>
    internal void Finish()
    {
        _isFinishing = true; // a read may also be cancelled that nobody waits for any more: see RespListener.Start
        _connection.Transport.Input.CancelPendingRead();
    }

    private bool IsSubscriber =>
        _session.Broker is { Subscriber.IsListening: true } || SentinelClient.Of(_session) is { IsSubscribed: true };

    /// <summary>More waits for a subscriber than may.</summary>
    private bool EndIfSlow()
    {
        bool isSlow = IsSubscriber && SubscriberOutputLimit.IsOver(_limits, WaitingBytes);
        if (isSlow)
            End(SubscriberIsSlow);
        return isSlow;
    }

    /// <summary>Under the lock.</summary>
    private void Take(ReadOnlySpan<byte> bytes, ReadOnlySpan<SessionReply> replies, Instant now)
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

    private bool TakesCommands => _memcached?.TakesCommands ?? _session.TakesCommands;

    /// <summary>
    /// Returns null, or takes nothing and returns a task that completes when the connection may take input.
    /// </summary>
    private Task? Take(ref ReadOnlySequence<byte> bytes, out bool full, out bool close)
    {
        full = false;
        close = false;
        long length = bytes.Length;
        int dispatched = 0;
        lock (_gate)
        {
            Instant now = EventLoop.RoundNow;
            Interlocked.Exchange(ref _activeMicros, now.MonotonicMicros);
            if (length > 0 && _session.UpdateThrottlePause(now) is > 0 and long pauseMicros)
                return WhenPauseIsOver(pauseMicros);
            InputBacklog? backlog = EventLoop.Current?.Backlog;
            if (backlog is not null && _pacer.TryDefer(backlog, length))
                return WhenTurnComes(backlog, length);
            if (length > 0 && !_sender.IsBehind && !_account.TryAdmit())
                return WhenAdmitted();
            long accepted = _session.CommandsAccepted;
            long acceptedMax = accepted + InputPacer.CommandsMax(backlog);
            // Again when it stopped for its output alone. Of a client that does not read its replies nothing more is taken.
            do
            {
                if (_sender.IsBehind)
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
                backlog, length - bytes.Length, _session.CommandsAccepted - accepted, _session.IsShareUsedUp);
            if (_session.IsSkippingOversizedCommand != (_refusingSinceMicros > 0))
                Interlocked.Exchange(ref _refusingSinceMicros, _session.IsSkippingOversizedCommand ? now.MonotonicMicros : 0);
            _account.OnInput(length - bytes.Length);
            full = !TakesCommands || _sender.IsBehind || _session.CommandsAccepted >= acceptedMax;
            close = _session.CloseAfterOutput;
        }
        Interlocked.Add(ref _inputBytes, length - bytes.Length);
        Volatile.Write(ref _unreadBytes, bytes.Length);
        Volatile.Write(ref _reads, _reads + 1); // nobody else writes it
        if (dispatched > 0)
            _dispatch.Pump(dispatched);
        return null;
    }

    /// <summary>
    /// Under the lock. The budget wakes the reader under the locks of others, so the reader continues later.
    /// </summary>
    private Task WhenAdmitted()
    {
        var admitted = new TaskCompletionSource();
        _waitsForAdmission = true;
        _account.Wait(() => Admit(admitted));
        return admitted.Task.WaitAsync(_ending.Token);
    }

    /// <summary>Under the lock. The reader continues on the same loop, which then holds no lock.</summary>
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

    /// <summary>Drops the input of a client that has left, because it would otherwise trickle in for minutes.</summary>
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

    /// <summary>For the timer thread, which must not wait for a busy connection.</summary>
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

    /// <summary>Under the lock, so that output keeps its order. A large buffer goes back to the pool; it grows again when needed.</summary>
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

    private void GiveUpRefused()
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

    /// <summary>Completes when the session takes many commands again and the client reads; or when all of its commands are answered.</summary>
    private Task WhenRested(bool all)
    {
        lock (_gate)
        {
            _waitsForAll = all;
            if (IsRested)
                return Task.CompletedTask;
            _whenRested = new TaskCompletionSource();
            return _whenRested.Task.WaitAsync(_ending.Token);
        }
    }

    private bool IsRested => _waitsForAll
        ? (_session.Outstanding == 0 && !_session.IsStalled) || _session.IsOnlyWaiting // who closed its side does not wait for a key any more, as in Redis
        : ((_memcached?.TakesManyCommands ?? _session.TakesManyCommands) || _session.CloseAfterOutput) && !_sender.IsBehind;

    /// <summary>Under the lock: who waits for rest, if it is there.</summary>
    private TaskCompletionSource? TakeReaderIfRested()
    {
        if (_whenRested is null || !IsRested)
            return null;
        TaskCompletionSource reader = _whenRested;
        _whenRested = null;
        return reader;
    }

    /// <summary>The client has read most of what waited for it. Whoever noticed may be in the middle of something: the reader goes on soon.</summary>
    private void OnCaughtUp()
    {
        if (EventLoop.Current is { } loop)
            loop.Post(GoOnIfRested);
        else
            ThreadPool.UnsafeQueueUserWorkItem(static client => client.GoOnIfRested(), this, preferLocal: false);
    }

    private void GoOnIfRested()
    {
        TaskCompletionSource? reader;
        lock (_gate)
            reader = TakeReaderIfRested();
        reader?.TrySetResult();
    }

    /// <summary>Outside the lock. On a loop the reader goes on here and now, as after a read; any other thread has work of its own to go on with.</summary>
    private static void LetGoOn(TaskCompletionSource reader)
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
