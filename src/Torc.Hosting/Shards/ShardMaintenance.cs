using Torc.Platform.Runtime;
using Torc.Storage;

namespace Torc.Hosting.Shards;

/// <summary>
/// Runs one shard's background storage work, such as compaction, in bounded steps on a dedicated thread.
/// </summary>
internal sealed class ShardMaintenance
{
    /// <summary>
    /// A shard that writes little is polled less often, because waking a thread for each shard costs CPU time.
    /// </summary>
    private const int BusyWaitMs = 10, IdleWaitMs = 50, BusyBytesMin = 64 << 10;

    private readonly ShardHost _host;
    private readonly IFatalErrorHandler _fatalErrors;
    private readonly Thread _thread;
    // Spinning would be wasted, because waits are long.
    private readonly ManualResetEventSlim _wake = new(false, spinCount: 0);
    private volatile bool _isStopping, _isIdle;
    private long _seenOffset;

    internal ShardMaintenance(ShardHost host, IFatalErrorHandler fatalErrors)
    {
        _host = host;
        _fatalErrors = fatalErrors;
        _thread = new Thread(Run) { IsBackground = true, Name = $"maintain {host.Index}" };
    }

    internal void Start() => _thread.Start();

    /// <summary>Whether the thread is in its idle wait and should be woken, because the log has grown.</summary>
    internal bool IsDue(long appended) => _isIdle && appended - Volatile.Read(ref _seenOffset) >= BusyBytesMin;

    /// <summary>Wakes the thread for work that should not wait for its next poll.</summary>
    internal void Wake()
    {
        if (!_wake.IsSet)
            _wake.Set();
    }

    /// <summary>Stops the thread after its current step. Safe to call twice, and before <see cref="Start"/>.</summary>
    internal void Stop()
    {
        _isStopping = true;
        _wake.Set();
        if (_thread.IsAlive)
            _thread.Join();
    }

    /// <summary>
    /// Runs one step, and returns false if there was nothing to do. Other threads may call it only while the
    /// maintenance thread is not running.
    /// </summary>
    internal bool Step()
    {
        MaintenanceTask? task;
        bool isQuiet;
        lock (_host.Gate)
        {
            task = _host.Store.BeginMaintenance(HostClock.Now);
            isQuiet = _host.Store.AppendedOffset - _seenOffset < BusyBytesMin && !_host.IsWaitingForLogSpace;
            Volatile.Write(ref _seenOffset, _host.Store.AppendedOffset);
        }
        _isIdle = task is null && isQuiet;
        if (task is null)
            return false;
        task.Run(_host.Disk);
        bool stalled;
        long appended;
        lock (_host.Gate)
        {
            _host.Store.EndMaintenance(task, HostClock.Now);
            stalled = _host.IsWaitingForLogSpace;
            appended = _host.Store.AppendedOffset;
        }
        _host.Committer.OnMaintained(appended);
        if (stalled)
            _host.OnStorageProgress();
        return true;
    }

    private void Run()
    {
        try
        {
            while (!_isStopping)
            {
                if (!Step())
                    _wake.Wait(_isIdle ? IdleWaitMs : BusyWaitMs);
                _wake.Reset();
            }
        }
        catch (Exception error)
        {
            _fatalErrors.Fail(error);
        }
    }
}
