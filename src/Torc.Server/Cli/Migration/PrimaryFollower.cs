using Torc.Commands.Migration;
using Torc.Server.Cli.Migration.Sources;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Migration;

/// <summary>
/// Acts as a replica of one primary, on a thread of its own. After a broken connection or a failover, it asks for the
/// commands after its position. If the primary no longer has them, it deletes that primary's keys and copies them
/// again, as a Redis replica does.
/// </summary>
internal sealed class PrimaryFollower(
    RedisSource source, SlotShare share, TargetCluster target, Checkpoint? resumed, Lazy<Checkpoint> begun,
    ImportOptions options, ImportReport report) : IDisposable
{
    private const int ReconnectPauseMs = 500, FailuresMax = 1_200, CopiesMax = 3;

    private readonly CommandReplay _replay = new(
        new FailoverChannel(target), target.ArgumentBytes, share, resumed ?? new Checkpoint(source.Name), options,
        report);

    private bool _hasKeys = resumed is not null;
    private volatile bool _isStreaming;
    private int _failures, _copies;

    /// <summary>Null while the follower is copying keys or reconnecting.</summary>
    internal Checkpoint? Position => _isStreaming && _replay.Applied is { CanResume: true } applied ? applied : null;

    internal SlotShare Share => share;

    /// <summary>The follower has caught up, so a later copy is no sign that it is too slow.</summary>
    internal void OnCaughtUp() => Volatile.Write(ref _copies, 0);

    internal void Run(CancellationToken stopped)
    {
        while (!stopped.IsCancellationRequested)
        {
            try
            {
                Follow(stopped);
            }
            catch (Exception error) when (stopped.IsCancellationRequested
                && error is IOException or ObjectDisposedException or OperationCanceledException)
            {
                return;
            }
            catch (IOException error) when (_failures < FailuresMax)
            {
                _isStreaming = false;
                if (_failures++ == 0)
                    Console.Error.WriteLine($"torc: reconnecting to {source.Name}, because {error.Message}.");
                stopped.WaitHandle.WaitOne(ReconnectPauseMs);
            }
        }
    }

    public void Dispose() => _replay.Dispose();

    private void Follow(CancellationToken stopped)
    {
        using ReplicationLink link = source.Attach(share, stopped);
        Checkpoint position = _replay.Applied;
        (string id, long? snapshotOffset) = link.RequestChanges(position.ReplicationId, position.Offset);
        position = snapshotOffset is { } offset
            ? new Checkpoint(source.Name, id, offset, Copy(link, stopped))
            : position with { ReplicationId = id };
        _replay.StartAt(position);
        link.Acknowledge(position.Offset);
        _isStreaming = true;
        _failures = 0;
        long origin = position.Offset - link.Input.Offset;
        while (true)
        {
            if (link.Input.ReadCommand() is { } command)
                _replay.Add(command, origin + link.Input.Offset);
            if (!link.Input.HasBufferedBytes)
                _replay.Flush();
            link.Acknowledge(_replay.Applied.Offset);
        }
    }

    /// <summary>Returns the database that is selected after the snapshot.</summary>
    private int Copy(ReplicationLink link, CancellationToken stopped)
    {
        if (Interlocked.Increment(ref _copies) > CopiesMax)
        {
            throw new MigrationException($"the keys were copied {CopiesMax} times without catching up. On the source, "
                + "raise client-output-buffer-limit for replicas and repl-backlog-size");
        }
        if (_hasKeys)
        {
            Console.Error.WriteLine("torc: the source cannot continue from the import's position. Copying again.");
            _replay.Reset();
        }
        _replay.StartAt(begun.Value); // The first follower to get here prepares the cluster.
        _hasKeys = true;
        using var loader = new SnapshotLoader(target, options, LoadMode.BeforeReplay, report);
        int database = link.ReadSnapshot(loader.Add, stopped);
        loader.Drain();
        return database;
    }
}
