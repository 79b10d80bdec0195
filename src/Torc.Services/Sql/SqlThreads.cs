namespace Torc.Services.Sql;

/// <summary>
/// A dedicated thread pool for SQL statements, which block and need large stacks. A connection runs one job at a time,
/// so the connection limit bounds the number of threads. Idle threads are reused in LIFO order, so that surplus threads
/// time out.
/// </summary>
internal sealed class SqlThreads
{
    private const int StackBytes = 16 << 20;
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(30);

    private readonly Lock _gate = new();
    private readonly List<TaskCompletionSource<Job>> _idle = [];

    /// <summary>
    /// Runs the work, and then calls <paramref name="onDone"/> on the same thread with its exception, if any. The thread
    /// already counts as idle during that callback.
    /// </summary>
    internal void Run(Action work, Action<Exception?> onDone)
    {
        var job = new Job(work, onDone);
        lock (_gate)
        {
            if (_idle is [.., var last])
            {
                _idle.RemoveAt(_idle.Count - 1);
                last.SetResult(job);
                return;
            }
        }
        new Thread(Serve, StackBytes) { IsBackground = true, Name = "sql" }.UnsafeStart(job);
    }

    internal Task Run(Action work)
    {
        var done = new TaskCompletionSource();
        Run(work, error => _ = error is null ? done.TrySetResult() : done.TrySetException(error));
        return done.Task;
    }

    private void Serve(object? first)
    {
        for (var job = (Job?)first; job is not null;)
        {
            Exception? thrown = null;
            try
            {
                job.Work();
            }
            catch (Exception error)
            {
                thrown = error;
            }
            var next = new TaskCompletionSource<Job>();
            lock (_gate)
                _idle.Add(next);
            job.OnDone(thrown);
            next.Task.Wait(IdleTimeout);
            lock (_gate)
                job = !next.Task.IsCompleted && _idle.Remove(next) ? null : next.Task.Result;
        }
    }

    private sealed record Job(Action Work, Action<Exception?> OnDone);
}
