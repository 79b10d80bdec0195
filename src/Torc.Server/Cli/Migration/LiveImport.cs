using Torc.Commands.Migration;
using Torc.Server.Cli.Migration.Sources;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Cli.Restore;
using Torc.Server.Cli.Terminal;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Migration;

/// <summary>
/// <c>torc import --follow</c>: runs a <see cref="PrimaryFollower"/> for each primary and shows their lag. When the
/// operator interrupts it, it applies everything that the source has accepted until then, and finishes the import.
/// </summary>
internal sealed class LiveImport(RedisSource source, TargetCluster target, ImportOptions options)
{
    internal const string FinishAdvice = "Some keys do not expire yet. Run 'torc import --finish'.";

    private const string ResumeAdvice = "The import has not finished, so its keys do not expire. Run it again without "
        + "--flush to resume, or run 'torc import --finish' to keep the data as it is.";

    private const int StatusIntervalMs = 1_000, DrainPollMs = 20, DisconnectedPollsMax = 500;

    private readonly ImportReport _report = new();
    private PrimaryFollower[] _followers = [];
    private Task[] _running = [];

    /// <summary>What the operator has to know if <see cref="Run"/> fails now.</summary>
    internal string Aftermath { get; private set; } = "Nothing was changed.";

    /// <summary>Returns false if the comparison finds a difference.</summary>
    internal bool Run(bool verifies, CancellationToken cutOver)
    {
        using var cluster = new FailoverChannel(target);
        source.PositionOf(source.Shares[0]); // fails for a server that cannot be followed
        bool flushes = options.Existing == ExistingKeys.Flush;
        ImportPhase? interrupted =
            !flushes && OpenImport.Read(cluster) is { } open && open.Source == source.Name ? open.Phase : null;
        bool resumes = interrupted == ImportPhase.Replaying;
        if (interrupted == ImportPhase.Flushing)
        {
            Console.Error.WriteLine("torc: the last import was interrupted during a flush or SWAPDB. Copying again.");
            flushes = true;
        }
        if (resumes || interrupted == ImportPhase.Flushing)
            Aftermath = ResumeAdvice;
        else
            options.CheckReplay(cluster);
        // The source may still refuse a replica, so nothing changes until a primary has agreed to send its snapshot.
        var unknown = new Checkpoint(source.Name);
        var begun = new Lazy<Checkpoint>(() => resumes ? unknown : Begin(cluster, flushes));
        _followers = [.. source.Shares.Select(share => new PrimaryFollower(
            source, share, target, resumes ? Checkpoint.Read(cluster, share.First) ?? unknown : null, begun, options,
            _report))];
        FollowUntil(cutOver);
        _report.Print();
        using SourceComparison? comparison = verifies ? new SourceComparison(target, options) : null;
        if (comparison?.Run(source, CancellationToken.None) == false)
        {
            Console.Error.WriteLine(Aftermath);
            return false;
        }
        Aftermath = FinishAdvice;
        new ClusterSweeps(cluster).FinishReplay(source.Name);
        Console.WriteLine("The import is complete. You can start your applications on Torc now.");
        return true;
    }

    private Checkpoint Begin(FailoverChannel cluster, bool flushes)
    {
        Aftermath = ResumeAdvice;
        return new ClusterSweeps(cluster).BeginReplay(source.Name, flushes);
    }

    private void FollowUntil(CancellationToken cutOver)
    {
        using var stop = new CancellationTokenSource();
        _running = [.. _followers.Select(follower => Task.Factory.StartNew(
            () => follower.Run(stop.Token), default, TaskCreationOptions.LongRunning, TaskScheduler.Default))];
        try
        {
            using (var status = new StatusLine())
            {
                while (!cutOver.WaitHandle.WaitOne(StatusIntervalMs))
                    ShowStatus(status);
            }
            Array.ForEach(_followers, Drain);
        }
        finally
        {
            stop.Cancel();
            Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
            Array.ForEach(_followers, static follower => follower.Dispose());
        }
        ThrowIfFailed();
    }

    private void ThrowIfFailed() => Array.Find(_running, static task => task.IsFaulted)?.GetAwaiter().GetResult();

    private void ShowStatus(StatusLine status)
    {
        ThrowIfFailed();
        long?[] lags = [.. _followers.Select(LagOf)];
        string keys = $"{RestoreText.Of(_report[ImportReport.Counter.Keys], "key")} copied";
        if (lags.Contains(null))
        {
            if (status.IsDue)
                status.Show("synchronizing", keys);
            return;
        }
        string commands = RestoreText.Of(_report[ImportReport.Counter.Commands], "command");
        status.Show("following", $"{keys}, {commands} replayed, lag {RestoreText.Of(lags.Sum()!.Value, "byte")}");
    }

    private long? LagOf(PrimaryFollower follower)
    {
        const int caughtUpBytes = 1 << 20;
        try
        {
            (string id, long offset) = source.PositionOf(follower.Share);
            if (follower.Position is not { } position || position.ReplicationId != id)
                return null;
            if (offset - position.Offset < caughtUpBytes)
                follower.OnCaughtUp();
            return Math.Max(0, offset - position.Offset);
        }
        catch (IOException)
        {
            return null; // The follower reports a lost connection.
        }
    }

    private void Drain(PrimaryFollower follower)
    {
        (string id, long offset) = source.PositionOf(follower.Share);
        for (int disconnected = 0; disconnected < DisconnectedPollsMax; Thread.Sleep(DrainPollMs))
        {
            ThrowIfFailed();
            Checkpoint? position = follower.Position is { } known && known.ReplicationId == id ? known : null;
            if (position?.Offset >= offset)
                return;
            disconnected = position is null ? disconnected + 1 : 0;
        }
        throw new MigrationException("the import was interrupted before it was in sync with the source");
    }
}
