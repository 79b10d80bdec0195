using System.Collections.Concurrent;
using Torc.Base;
using Torc.Server.Platform.Runtime;

namespace Torc.Server.Platform.Sockets;

/// <summary>Work that a loop does once for everything that its sockets brought in one round.</summary>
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
/// One thread that waits for many sockets (<see cref="ISocketQueue"/>) and runs what they bring itself: bytes go from the socket
/// through session and shard and back without a change of thread. One round is: read every ready socket, then run the shards
/// that got work, then write their logs, then write to every connection that has output. So the commands of all ready connections make one
/// batch, and each log and each peer and each client gets one write in a round.
/// </summary>
/// <remarks>
/// Nothing on a loop may wait. Sockets are closed by their loop only, so that no event is taken for a socket's successor.
/// </remarks>
internal sealed class EventLoop : IDisposable
{
    /// <summary>At this many commands per shard, the shards run while the requests are still cached.</summary>
    private const int CommandsPerTurnMax = 64;

    /// <summary>A round ends after this many commands, so that clients get their replies sooner.</summary>
    private const int CommandsPerRoundMax = 256;

    /// <summary>
    /// How long a loop waits for a busy shard before it hands its requests to the shard's current thread. This is about
    /// one turn, because the wait delays the replies that are ready and the requests for other shards.
    /// </summary>
    private const long BlockedMicrosMax = 50;

    /// <summary>
    /// What a turn brings may bring another turn, and so on: a walk over all keys is millions of them. After so long the rest is for the next round, behind what
    /// the sockets have brought meanwhile.
    /// </summary>
    private const long RoundMicrosMax = 1_000;

    /// <summary>Bounds the search for repeated posts, because a round may have thousands of posts.</summary>
    private const int RepeatsComparedMax = 16;

    [ThreadStatic]
    private static EventLoop? _current;

    private readonly int _ringBuffers;
    private readonly WakeUp _wakeUp = new();
    private readonly Thread _thread;
    private readonly Func<Instant> _clock;
    private readonly Action<Exception> _fail;
    private readonly ConcurrentQueue<IRoundWork> _posted = new();
    private readonly List<IRoundWork> _taken = [];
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

    /// <param name="index">For the name of its thread.</param>
    /// <param name="clock">The time.</param>
    /// <param name="ringBuffers">Input buffers for io_uring, a power of two; 0: epoll, though the system may allow it.</param>
    /// <param name="fail">Is told what ended the loop, which is a bug or the system's end.</param>
    internal EventLoop(int index, Func<Instant> clock, int ringBuffers, Action<Exception> fail)
    {
        _ringBuffers = ringBuffers;
        _clock = clock;
        Now = clock();
        _fail = fail;
        _thread = new Thread(Run) { IsBackground = true, Name = $"event loop {index}" };
    }

    /// <summary>The loop whose thread this is, or null.</summary>
    internal static EventLoop? Current => _current;

    /// <summary>On an event loop, the time at which its round began; on any other thread, the current time.</summary>
    internal static Instant RoundNow => Current?.Now ?? HostClock.Now;

    /// <summary>When the round began.</summary>
    internal Instant Now { get; private set; }

    /// <summary>On the loop's thread: what serves its sockets.</summary>
    internal ISocketQueue Queue => _queue!;

    internal InputBacklog Backlog { get; } = new();

    internal bool UsesRing => _queue is RingQueue;

    /// <summary>Returns when it runs.</summary>
    internal void Start()
    {
        _thread.Start();
        _started.Wait();
    }

    /// <summary>Runs work on the loop's thread soon, perhaps only once for several posts. From any thread.</summary>
    internal void Post(IRoundWork work)
    {
        _posted.Enqueue(work);
        WakeUpSoon();
    }

    /// <summary>Runs an action on the loop's thread soon: for what is rare.</summary>
    internal void Post(Action work) => Post(new PostedAction(work));

    /// <summary>
    /// On the loop's thread: a shard has work of some commands; it gets one turn for what the round brings, or for each part of
    /// that when much comes together.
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

    /// <summary>On the loop's thread: a log is to be written when all turns of the round have run, before what they answered is sent.</summary>
    internal void WriteLogInRound(IRoundWork log)
    {
        if (!_logs.Contains(log))
            _logs.Add(log);
    }

    /// <summary>On the loop's thread: whether a log is to be written in this round already, with all that is appended until then.</summary>
    internal bool WillWriteLog(IRoundWork log) => _logs.Contains(log);

    /// <summary>On the loop's thread, once a round for each sender: output is written when all turns of the round have run.</summary>
    internal void FlushInRound(IRoundWork sender) => _flushes.Add(sender);

    /// <summary>From its queue: something happened.</summary>
    internal void BeginRound() => Now = _clock();

    /// <summary>From its queue: another thread has work for the loop.</summary>
    internal void OnWakeUp()
    {
        _wakeUp.Clear();
        Interlocked.Exchange(ref _wokenUp, 0);
    }

    /// <summary>From its queue, after each socket: runs what came so far when that is much. True: clients were written to.</summary>
    internal bool CutRound()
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

    private void Run()
    {
        _current = this;
        try
        {
            using ISocketQueue queue = (_ringBuffers > 0 ? RingQueue.TryOpen(this, _ringBuffers, _wakeUp.Descriptor) : null) ?? (ISocketQueue)new EpollQueue(this, _wakeUp.Descriptor);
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
    /// Runs work once although it was posted several times. Each disk read posts its shard, and each turn of the shard
    /// can start many reads. With a turn for every post, reading a long value would make each round longer.
    /// </summary>
    private void RunPosted()
    {
        // What is posted meanwhile wakes the loop up again.
        for (int left = _posted.Count; left > 0 && _posted.TryDequeue(out IRoundWork? work); left--)
        {
            int compared = Math.Min(_taken.Count, RepeatsComparedMax);
            if (_taken.IndexOf(work, _taken.Count - compared) < 0)
                _taken.Add(work);
        }
        foreach (IRoundWork work in _taken)
        {
            work.RunInRound();
            if (CutRound())
                Queue.Submit();
        }
        _taken.Clear();
    }

    /// <summary>Turns first, and what they bring; then the logs, and what that lets go; then the connections. A write that finishes at once brings no turn.</summary>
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

    /// <summary>The next wait for sockets ends at once.</summary>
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

    /// <summary>What is added meanwhile is for the next time.</summary>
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
