using System.Collections.Concurrent;

namespace Torc.Hosting.Turns;

/// <summary>
/// Runs work items serially on the threads that submit them. A thread that submits work to an idle executor runs it,
/// along with any items that other threads add during that time. Those threads return immediately, so no thread blocks,
/// and the executor needs no thread of its own. Adding and running are separate steps, so that a caller can add under
/// its own lock to fix the order, and run outside it.
/// </summary>
/// <remarks>
/// <c>_pending</c> counts the unfinished items. The thread that raises it from zero owns the executor until it is back
/// at zero. The owner runs the items in batches (turns), and hands over after a limited number of turns, so that one
/// connection does not run the work of all others indefinitely.
/// </remarks>
internal abstract class SerialExecutor<TWork> : IThreadPoolWorkItem
{
    private const int TurnsPerOwnerMax = 16;
    private readonly ConcurrentQueue<TWork> _work = new();
    private int _added;
    private int _pending;
    private volatile bool _isRunning;

    /// <summary>Whether some thread is in the middle of a turn. The answer may be out of date at once.</summary>
    internal bool IsRunning => _isRunning;

    /// <summary>
    /// Appends an item to the queue. The caller must ensure that <see cref="Pump"/> is called afterward.
    /// </summary>
    internal void Add(TWork work)
    {
        _work.Enqueue(work);
        Interlocked.Increment(ref _added);
    }

    /// <summary>Runs the queued work, unless another thread owns the executor and will run it.</summary>
    internal void Pump()
    {
        int added = Interlocked.Exchange(ref _added, 0);
        if (added > 0 && Interlocked.Add(ref _pending, added) == added)
            Drain();
    }

    void IThreadPoolWorkItem.Execute() => Drain();

    /// <summary>
    /// Runs a bounded number of queued items and performs their effects. Returns the number of items finished.
    /// </summary>
    protected abstract int RunTurn(ConcurrentQueue<TWork> work, int available);

    /// <summary>Whether the last turn took so long that the thread should yield before the next turn.</summary>
    protected virtual bool WasLastTurnLong => false;

    protected void Drain()
    {
        for (int turn = 0; turn < TurnsPerOwnerMax; turn++)
        {
            _isRunning = true;
            int finished = RunTurn(_work, Volatile.Read(ref _pending));
            _isRunning = false;
            if (Interlocked.Add(ref _pending, -finished) == 0)
                return;
            if (WasLastTurnLong)
                break;
        }
        HandOver();
    }

    /// <summary>Schedules <see cref="Drain"/> to continue later, by default on the thread pool.</summary>
    protected virtual void HandOver() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
}
