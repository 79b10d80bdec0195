using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Restore;
using Torc.Cli.Terminal;
using Torc.Platform.Runtime;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// <c>torc import --follow</c>: runs a <see cref="PrimaryFollower"/> for each primary and shows their lag. When the
/// operator interrupts it, it runs the <see cref="CutOver"/>, checks the copy, and finishes the import.
/// </summary>
internal sealed class LiveImport(RedisSource source, TargetCluster target, ImportOptions options) : IDisposable
{
    internal const string FinishAdvice = "Some keys do not expire yet. Run 'torc import --finish'.";

    private const string ResumeAdvice = "The import has not finished, so its keys do not expire. Run it again without "
        + "--flush to resume, or run 'torc import --finish' to keep the data as it is.";

    private const string RestartAdvice = "The import cannot resume, and its keys do not expire. Run it again with "
        + "--flush, or run 'torc import --finish' to keep the incomplete data.";

    private const int StatusIntervalMs = 1_000;

    private readonly ImportReport _report = new();
    private readonly EvictionWatch _evictions = new(target);
    private readonly long _startMs = HostClock.Now.WallMs;
    private PrimaryFollower[] _followers = [];
    private Task[] _running = [];

    /// <summary>
    /// The advice to print if <see cref="Run"/> fails at this point. Imported keys do not expire until the import
    /// finishes.
    /// </summary>
    internal string FailureAdvice { get; private set; } = "Nothing was changed.";

    /// <summary>Runs the import. Returns false if the final comparison with the source finds a difference.</summary>
    internal bool Run(bool verifies, CancellationToken cutOver)
    {
        using var cluster = new FailoverChannel(target);
        bool resumes = Prepare(cluster, verifies);
        SourceWriteCheck? writes = FollowUntil(cutOver);
        RequireNoEviction(cluster);
        CheckWrites();
        _report.Print();
        if (!verifies && _evictions.MayHaveMissedEvictions)
            Console.Error.WriteLine("torc: comparing all keys, because a node may have evicted some unobserved.");
        if ((verifies || _evictions.MayHaveMissedEvictions) && !Compare(resumes))
        {
            CheckWrites();
            Console.Error.WriteLine(FailureAdvice);
            return false;
        }
        CheckWrites();
        FailureAdvice = FinishAdvice;
        new BulkKeyOperations(cluster).FinishReplay(source.Name);
        FailureAdvice = "The import has ended, and its keys expire again. To repeat it, run it with --flush.";
        _evictions.Refresh();
        _evictions.ThrowIfEvicted();
        CheckWrites();
        Console.WriteLine("The import is complete. You can start your applications on Torc now.");
        return true;

        void CheckWrites() => writes?.Run("after the cut-over began", "Stop every client that writes to it");
    }

    public void Dispose() => _evictions.Dispose();

    /// <summary>Creates the followers without changing the cluster. Returns whether they resume an import.</summary>
    private bool Prepare(FailoverChannel cluster, bool verifies)
    {
        source.PositionOf(source.SlotsByPrimary[0]); // fails for a server that cannot be followed
        source.RequireStableCluster();
        bool flushes = options.Existing == ExistingKeys.Flush;
        ImportPhase? interrupted =
            !flushes && UnfinishedImport.Read(cluster) is { } open && open.Source == source.Name ? open.Phase : null;
        bool resumes = interrupted == ImportPhase.Replaying;
        if (interrupted == ImportPhase.Flushing)
        {
            Console.Error.WriteLine("torc: the last import was interrupted during a flush or SWAPDB. Copying again.");
            flushes = true;
        }
        if (resumes || interrupted == ImportPhase.Flushing)
            FailureAdvice = ResumeAdvice;
        else
            options.RequireReplayAllowed(cluster);
        target.RequirePermissions(
            [.. Permissions.Replay, .. flushes ? Permissions.Flush : [], .. verifies ? Permissions.Compare : []]);
        if (resumes)
            _evictions.Start(resumes: true);
        // The source may still refuse a replica, so nothing changes until a primary has agreed to send its snapshot.
        var noPosition = new Checkpoint(source.Name);
        var startCheckpoint = new Lazy<Checkpoint>(() => resumes ? noPosition : Begin(cluster, flushes));
        _followers = [.. source.SlotsByPrimary.Select(slots => new PrimaryFollower(
            source, slots, target, resumes ? Checkpoint.Read(cluster, slots.FirstSlot) ?? noPosition : null, startCheckpoint, options,
            _report.CreateChild()))];
        return resumes;
    }

    private Checkpoint Begin(FailoverChannel cluster, bool flushes)
    {
        FailureAdvice = ResumeAdvice;
        Checkpoint start = new BulkKeyOperations(cluster).BeginReplay(source.Name, flushes);
        _evictions.Start(resumes: false);
        return start;
    }

    /// <summary>
    /// Replicates until the cut-over. Returns a check that detects writes to the source since the cut-over began, or
    /// null if the cluster evicted a key first.
    /// </summary>
    private SourceWriteCheck? FollowUntil(CancellationToken cutOver)
    {
        using var stop = new CancellationTokenSource();
        SourceWriteCheck writes;
        _running = [.. _followers.Select(follower => Task.Factory.StartNew(
            () => follower.Run(stop.Token), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        try
        {
            using var status = new StatusLine();
            while (!cutOver.WaitHandle.WaitOne(StatusIntervalMs))
            {
                if (HasEvicted())
                    return null;
                ShowStatus(status);
            }
            writes = new SourceWriteCheck(source, options.AllowsSourceWrites);
            new CutOver(source, _followers, ThrowIfFailed, status).Run();
            stop.Cancel();
            Task.WhenAll(_running).GetAwaiter().GetResult();
            Array.ForEach(_followers, static follower => follower.Finish());
        }
        finally
        {
            stop.Cancel();
            Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
            Array.ForEach(_followers, static follower => follower.Dispose());
        }
        ThrowIfFailed();
        return writes;
    }

    /// <summary>A follower can fail because a key was evicted, and the eviction is then the error to report.</summary>
    private bool HasEvicted()
    {
        if (Array.Exists(_running, static task => task.IsFaulted))
            _evictions.Refresh();
        return _evictions.Evicted > 0;
    }

    /// <summary>Replaying a command on an evicted key gives a wrong value, so the import must not resume.</summary>
    private void RequireNoEviction(FailoverChannel cluster)
    {
        _evictions.Refresh();
        if (_evictions.Evicted == 0)
            return;
        FailureAdvice = RestartAdvice;
        UnfinishedImport.Record(cluster, ImportPhase.Ended, source.Name);
        _evictions.ThrowIfEvicted();
    }

    private bool Compare(bool resumes)
    {
        long lagMsMax = HostClock.Now.WallMs - _startMs + (resumes ? ExpiryDrift.UnknownLagMs : 0);
        using var comparison = new SourceComparison(target, options, ExpiryDrift.For(source, lagMsMax), _report);
        return comparison.Run(source, CancellationToken.None);
    }

    private void ThrowIfFailed() => Array.Find(_running, static task => task.IsFaulted)?.GetAwaiter().GetResult();

    private void ShowStatus(StatusLine status)
    {
        ThrowIfFailed();
        SourcePosition?[] ends = [.. _followers.Select(TryGetPosition)];
        long?[] lags = [.. _followers.Zip(ends, static (follower, end) => end is null ? null : follower.LagTo(end))];
        string keys = $"{CountText.Of(_report[ImportReport.Counter.Keys], "key")} copied";
        string commands = $"{CountText.Of(_report[ImportReport.Counter.Commands], "command")} replayed";
        if (Array.Exists(ends, static end => end is { IsStale: true }))
            status.Show("stale", $"the source is a replica that has lost the link to its primary; {keys}, {commands}");
        else if (!lags.Contains(null))
            status.Show("following", $"{keys}, {commands}, lag {CountText.Of(lags.Sum()!.Value, "byte")}");
        else if (status.IsDue)
            status.Show("synchronizing", keys);
    }

    private SourcePosition? TryGetPosition(PrimaryFollower follower)
    {
        try
        {
            return source.PositionOf(follower.Slots);
        }
        catch (IOException)
        {
            return null; // The follower reports a lost connection.
        }
    }
}
