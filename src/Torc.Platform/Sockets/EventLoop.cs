using System.Collections.Concurrent;
using Torc.Base;
using Torc.Platform.Runtime;

namespace Torc.Platform.Sockets;

/// <summary>Work that an event loop runs once for all the input of one round (one iteration of the loop).</summary>
internal interface IRoundWork
{
    void RunInRound();
}

/// <summary>Work that is cheaper if the loop waits until another thread has finished.</summary>
internal interface IStagedWork : IRoundWork
{
    bool IsBlocked { get; }
}

/// <summary>
/// A thread that waits for many sockets (<see cref="ISocketQueue"/>) and processes their input itself, so a request
/// goes from the socket through its session and shard and back without switching threads.
/// Each iteration, called a round, reads every ready socket, runs the shards that have work, writes their logs, and
/// flushes every connection that has output. One run of a shard is called a turn. The commands of all ready connections
/// thus form one batch, and each log, peer and client gets one write per round.
/// </summary>
/// <remarks>
/// Code on a loop must never block. Only the owning loop closes a socket, so that an event is never attributed to a
/// later socket with the same file descriptor.
/// </remarks>
internal sealed class EventLoop : IDisposable
{
    /// <summary>
    /// At this many commands per shard, the shards run early, while the requests are still in the CPU cache.
    /// </summary>
    private const int CommandsPerTurnMax = 64;

    /// <summary>A round ends after this many commands, so that clients get their replies sooner.</summary>
    private const int CommandsPerRoundMax = 256;

    /// <summary>
    /// How long a loop waits for a busy shard before it hands its requests to the shard's current thread. This is about
    /// one turn, because the wait delays the replies that are ready and the requests for other shards.
    /// </summary>
    private const long BlockedMicrosMax = 50;

    /// <summary>
    /// The time after which the remaining turns are deferred to the next round, behind new socket input. A turn can
    /// schedule another turn, and a scan of all keys takes millions of them.
    /// </summary>
    private const long RoundMicrosMax = 1_000;

    /// <summary>Bounds the search for repeated posts, because a round may have thousands of posts.</summary>
    private const int RepeatsComparedMax = 16;

    [ThreadStatic]
    private static EventLoop? _current;

    private readonly int _ringBuffers;
    private readonly WakeUp _wakeUp = WakeUp.Create();
    private readonly Thread _thread;
    private readonly Func<Instant> _clock;
    private readonly Action<Exception> _fail;
    private readonly ConcurrentQueue<IRoundWork> _posted = new();
    private readonly List<IRoundWork> _dequeuedPosts = [];
    private List<IRoundWork> _turns = [];
    private readonly List<IStagedWork> _staged = [];
    private List<IRoundWork> _logs = [];
    private List<IRoundWork> _flushes = [];
    private List<IRoundWork> _running = [];
    private int _commands;
    private int _commandsOfTurn;
    private int _wokenUp;
    private readonly ManualResetEventSlim _started = new();
    private ISocketQueue? _queue;
    private volatile bool _stopping;

    /// <param name="index">The loop's number, which is used in its thread name.</param>
    /// <param name="clock">Returns the current time.</param>
    /// <param name="ringBuffers">The number of io_uring input buffers, a power of two. 0 forces epoll.</param>
    /// <param name="fail">
    /// Receives the exception that stopped the loop, which means a bug or a fatal system error.
    /// </param>
    internal EventLoop(int index, Func<Instant> clock, int ringBuffers, Action<Exception> fail)
    {
        _ringBuffers = ringBuffers;
        _clock = clock;
        Now = clock();
        _fail = fail;
        _thread = new Thread(Run) { IsBackground = true, Name = $"event loop {index}" };
    }

    /// <summary>The loop that runs on the calling thread, or null.</summary>
    internal static EventLoop? Current => _current;

    /// <summary>On an event loop, the time at which its round began; on any other thread, the current time.</summary>
    internal static Instant CachedNow => Current?.Now ?? HostClock.Now;

    /// <summary>The time at which the current round began.</summary>
    internal Instant Now { get; private set; }

    /// <summary>The I/O backend: io_uring, epoll or select. Use it only on the loop's thread.</summary>
    internal ISocketQueue Queue => _queue!;

    /// <summary>Connections with long pipelines whose input is throttled under overload.</summary>
    internal InputBacklog Backlog { get; } = new();

    internal bool UsesIoUring => _queue is RingQueue;

    /// <summary>Starts the loop's thread, and waits until it is running.</summary>
    internal void Start()
    {
        _thread.Start();
        _started.Wait();
    }

    /// <summary>Schedules work on the loop's thread. Repeated posts may be merged. Thread-safe.</summary>
    internal void Post(IRoundWork work)
    {
        _posted.Enqueue(work);
        WakeUpSoon();
    }

    /// <summary>Schedules an action on the loop's thread. It allocates, so use it only for infrequent work.</summary>
    internal void Post(Action work) => Post(new PostedAction(work));

    /// <summary>
    /// Schedules a turn for a shard that has received commands. The shard gets one turn per round, or several if the
    /// round has many commands. Loop thread only.
    /// </summary>
    internal void RunTurnInRound(IRoundWork shard, int commands)
    {
        _commands += commands;
        _commandsOfTurn += commands;
        if (!_turns.Contains(shard))
            _turns.Add(shard);
    }

    /// <summary>Like <see cref="RunTurnInRound"/>, but the loop does other work first while this is blocked.</summary>
    internal void StageInRound(IStagedWork work, int commands)
    {
        _commands += commands;
        _commandsOfTurn += commands;
        if (!_staged.Contains(work))
            _staged.Add(work);
    }

    /// <summary>
    /// Schedules a log write after all turns of this round, and before their replies are sent. Loop thread only.
    /// </summary>
    internal void WriteLogInRound(IRoundWork log)
    {
        if (!_logs.Contains(log))
            _logs.Add(log);
    }

    /// <summary>
    /// Whether a write of the log is already scheduled in this round. That write includes everything appended before it
    /// runs. Loop thread only.
    /// </summary>
    internal bool WillWriteLog(IRoundWork log) => _logs.Contains(log);

    /// <summary>
    /// Schedules a flush after all turns of this round. Call it on the loop's thread, at most once per round for each
    /// sender.
    /// </summary>
    internal void FlushInRound(IRoundWork sender) => _flushes.Add(sender);

    /// <summary>Called by the socket queue when its wait ends.</summary>
    internal void BeginRound() => Now = _clock();

    /// <summary>Called by the socket queue when the wake-up event is signaled, for example by a post.</summary>
    internal void OnWakeUp()
    {
        _wakeUp.Clear();
        Interlocked.Exchange(ref _wokenUp, 0);
    }

    /// <summary>
    /// Called after each socket event to run the accumulated work early if there is enough of it. Returns true if it
    /// also flushed the connections.
    /// </summary>
    internal bool RunIfBatchFull()
    {
        if (_commands < CommandsPerRoundMax)
        {
            if (_commandsOfTurn >= CommandsPerTurnMax * Math.Max(_staged.Count, 1))
                RunTurns();
            return false;
        }
        RunUnblocked();
        if (_staged.Count > 0 && _commands < 2 * CommandsPerRoundMax)
            return false; // reading the next socket is better than waiting for a busy shard
        RunDeferred();
        return true;
    }

    public void Dispose()
    {
        Check.That(_current != this);
        _stopping = true;
        if (_thread.IsAlive)
        {
            _wakeUp.Set();
            _thread.Join();
        }
    }

    private ISocketQueue OpenQueue()
    {
        if (_wakeUp is SocketWakeUp portable)
            return new SelectQueue(this, portable.Receiver);
        int eventFd = ((EventFdWakeUp)_wakeUp).Descriptor;
        return (_ringBuffers > 0 ? RingQueue.TryOpen(this, _ringBuffers, eventFd) : null)
            ?? (ISocketQueue)new EpollQueue(this, eventFd);
    }

    private void Run()
    {
        _current = this;
        try
        {
            using ISocketQueue queue = OpenQueue();
            using var backlogTimer = new Timer(_ => WakeUpSoon());
            _queue = queue;
            _started.Set();
            while (!_stopping)
            {
                queue.Wait();
                RunPosted();
                Backlog.RunRound(Now.MonotonicMicros);
                RunDeferred();
                if (Backlog.IsEmpty)
                    continue;
                if (Backlog.IsPaused())
                    backlogTimer.Change(InputBacklog.PausePollMs, Timeout.Infinite);
                else
                    WakeUpSoon();
            }
        }
        catch (Exception error)
        {
            _fail(error);
            _started.Set();
        }
    }

    /// <summary>
    /// Runs the posted work, merging repeated posts of the same item. Each disk read posts its shard, and each turn of
    /// the shard can start many reads. With a turn for every post, reading a long value would make each round longer.
    /// </summary>
    private void RunPosted()
    {
        // Work that is posted during this call can wait, because it wakes the loop again.
        for (int left = _posted.Count; left > 0 && _posted.TryDequeue(out IRoundWork? work); left--)
        {
            int compared = Math.Min(_dequeuedPosts.Count, RepeatsComparedMax);
            if (_dequeuedPosts.IndexOf(work, _dequeuedPosts.Count - compared) < 0)
                _dequeuedPosts.Add(work);
        }
        foreach (IRoundWork work in _dequeuedPosts)
        {
            work.RunInRound();
            if (RunIfBatchFull())
                Queue.Submit();
        }
        _dequeuedPosts.Clear();
    }

    /// <summary>
    /// Runs the pending turns and any that they schedule, then the log writes and the work that they release, and
    /// finally the connection flushes. A write that completes synchronously schedules no turn.
    /// </summary>
    private void RunDeferred()
    {
        _commands = 0;
        bool hasRun = false;
        while (HasTurns || _logs.Count > 0 || _flushes.Count > 0)
        {
            if (HasTurns && !(hasRun && _clock().MonotonicMicros - Now.MonotonicMicros > RoundMicrosMax))
            {
                RunTurns();
                FinishStaged();
                hasRun = true;
            }
            else if (_logs.Count > 0)
            {
                RunAll(ref _logs);
            }
            else if (_flushes.Count > 0)
            {
                RunAll(ref _flushes);
            }
            else
            {
                WakeUpSoon();
                return;
            }
        }
    }

    /// <summary>Makes the next wait for sockets return immediately.</summary>
    private void WakeUpSoon()
    {
        if (Interlocked.Exchange(ref _wokenUp, 1) == 0)
            _wakeUp.Set();
    }

    private void RunTurns()
    {
        _commandsOfTurn = 0;
        RunUnblocked();
        RunAll(ref _turns);
    }

    private bool HasTurns => _turns.Count > 0 || _staged.Count > 0;

    /// <summary>Runs the staged work that is not blocked. Work that it stages in turn waits for the next call.</summary>
    private void RunUnblocked()
    {
        for (int left = _staged.Count, index = 0; left > 0; left--)
        {
            IStagedWork work = _staged[index];
            if (work.IsBlocked)
            {
                index++;
                continue;
            }
            _staged.RemoveAt(index);
            work.RunInRound();
        }
    }

    /// <summary>Waits briefly for blocked work, and then runs it anyway, which hands it to the other thread.</summary>
    private void FinishStaged()
    {
        if (_staged.Count == 0)
            return;
        long deadline = _clock().MonotonicMicros + BlockedMicrosMax;
        do
        {
            Thread.SpinWait(1);
            RunUnblocked();
        }
        while (_staged.Count > 0 && _clock().MonotonicMicros < deadline);
        _turns.AddRange(_staged);
        _staged.Clear();
    }

    /// <summary>Runs the work in a list. Work that is added during the call waits for the next call.</summary>
    private void RunAll(ref List<IRoundWork> due)
    {
        (due, _running) = (_running, due);
        foreach (IRoundWork work in _running)
            work.RunInRound();
        _running.Clear();
    }

    private sealed class PostedAction(Action action) : IRoundWork
    {
        public void RunInRound() => action();
    }
}
