using Torc.Commands.Backups;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups;

/// <summary>The part of <see cref="BackupHost"/> that saves use.</summary>
internal interface ISaveHost
{
    /// <summary>The catalog as it was last read, which is empty at first.</summary>
    BackupCatalog KnownCatalog { get; }

    long WallMs { get; }

    Task<BackupCatalog> ReadCatalog();

    Task<BackupRequest> RequestBackup(BackupCatalog catalog);

    /// <summary>Throws if this node would not learn of the end of a backup.</summary>
    void CheckPolling();

    /// <summary>Sleeps briefly, and returns false if the node is stopping.</summary>
    Task<bool> PauseForStep();
}

/// <summary>
/// Takes backups for SAVE and BGSAVE. A backup that is already in progress may lack the caller's writes, so a save
/// waits for it and takes the next one. All saves that arrive in the meantime share that next backup.
/// </summary>
/// <remarks>
/// A backup job sends BGSAVE and waits until LASTSAVE changes. So LASTSAVE stands still until the latest save has its
/// backup, even if an older backup completes, and each save begins in a new second.
/// </remarks>
internal sealed class SaveRunner(ISaveHost host, ILogger log) : ISaveRunner
{
    private readonly Lock _lock = new();
    private TaskCompletionSource<string?>? _waiting; // shared by the saves that have not begun
    private bool _isRunning;
    private long _reportedMs; // the last complete backup when the latest save arrived
    private long _failedMs; // when the latest save began, if it has failed
    private long _saves;

    public SaveStatus Status
    {
        get
        {
            lock (_lock)
                return CurrentStatus();
        }
    }

    public void Start() => _ = Save();

    /// <summary>Returns null when the backup is complete, and otherwise the reason why it failed.</summary>
    internal Task<string?> Save()
    {
        lock (_lock)
        {
            _reportedMs = CurrentStatus().LastCompleteMs;
            _waiting ??= new TaskCompletionSource<string?>(TaskCreationOptions.RunContinuationsAsynchronously);
            if (!_isRunning)
                _ = Task.Run(RunNext);
            _isRunning = true;
            return _waiting.Task;
        }
    }

    private SaveStatus CurrentStatus()
    {
        BackupCatalog catalog = host.KnownCatalog;
        long completeMs = catalog.LastGood?.AskedMs ?? 0;
        bool hasFailed = _failedMs > completeMs;
        return new SaveStatus(
            _isRunning || hasFailed ? _reportedMs : completeMs, _isRunning || catalog.Requests.Count > 0, hasFailed,
            _saves);
    }

    private async Task RunNext()
    {
        TaskCompletionSource<string?> save;
        lock (_lock)
        {
            save = _waiting!;
            _waiting = null;
        }
        long begunMs = host.WallMs;
        string? problem = null;
        try
        {
            await Until(() => host.WallMs / 1_000 != begunMs / 1_000);
            await TakeBackup();
        }
        catch (Exception error)
        {
            problem = error.Message;
            log.BackupTrouble($"SAVE or BGSAVE failed: {problem}");
        }
        lock (_lock)
        {
            _failedMs = problem is null ? 0 : begunMs;
            _saves += problem is null ? 1 : 0;
            _isRunning = _waiting is not null;
            if (_isRunning)
                _ = Task.Run(RunNext);
        }
        save.SetResult(problem);
    }

    private async Task TakeBackup()
    {
        BackupCatalog catalog = await Call(host.ReadCatalog);
        catalog = await AwaitEnd(catalog.Requests);
        // A request that is open now was made after the save, for example by the same job through another node.
        BackupRequest request =
            catalog.Requests.Count > 0 ? catalog.Requests[0] : await Call(() => host.RequestBackup(catalog));
        catalog = await AwaitEnd([request]);
        Manifest backup = catalog.Backups.FirstOrDefault(backup => backup.Id == request.Id)
            ?? throw new BackupException($"backup {request.Id} was removed or cannot be read; take another one");
        if (!catalog.IsGood(backup))
            throw new BackupException(BackupHost.DescribeFailure(backup));
    }

    /// <summary>Waits without requests to the destination, because the scheduler keeps the catalog current.</summary>
    private async Task<BackupCatalog> AwaitEnd(IReadOnlyList<BackupRequest> requests)
    {
        await Until(() => !host.KnownCatalog.Requests.Any(open => requests.Any(request => request.Id == open.Id)));
        return host.KnownCatalog;
    }

    /// <summary>Calls the destination on another thread, and gives up if it hangs, as a network share can.</summary>
    private async Task<T> Call<T>(Func<Task<T>> request)
    {
        host.CheckPolling();
        Task<T> call = Task.Run(request);
        await Until(() => call.IsCompleted);
        return await call;
    }

    private async Task Until(Func<bool> condition)
    {
        while (!condition())
        {
            host.CheckPolling();
            if (!await host.PauseForStep())
                throw new BackupException("the node is shutting down; torc backup list shows how the backup ends");
        }
    }
}
