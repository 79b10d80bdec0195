using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// Acts as a replica of one primary, on a thread of its own. After a broken connection or a failover, it asks for the
/// commands after its position. If the primary no longer has them, it deletes that primary's keys and copies them
/// again, as a Redis replica does.
/// </summary>
internal sealed class PrimaryFollower(
    RedisSource source, PrimarySlots primarySlots, TargetCluster target, Checkpoint? resumed, Lazy<Checkpoint> startCheckpoint,
    ImportOptions options, ImportReport report) : IDisposable
{
    private const int ReconnectPauseMs = 500, FailuresMax = 1_200, FullSyncsMax = 3, CaughtUpBytes = 1 << 20;

    private readonly CommandReplay _replay = new(
        new FailoverChannel(target), () => target.NowMs, target.ArgumentBytesMax, primarySlots,
        resumed ?? new Checkpoint(source.Name), options, report,
        new SourceKeys(() => source.Connect(primarySlots), target.Limits));

    private bool _hasKeys = resumed is not null;
    private volatile bool _isStreaming;
    private int _failures, _fullSyncs;

    internal PrimarySlots Slots => primarySlots;

    /// <summary>
    /// Returns the replication lag in bytes behind a position, or null while the follower loads a snapshot or
    /// reconnects.
    /// </summary>
    internal long? LagTo(SourcePosition end)
    {
        if (!_isStreaming || _replay.Applied is not { CanResume: true } applied
            || applied.ReplicationId != end.ReplicationId)
            return null;
        if (end.Offset - applied.Offset < CaughtUpBytes)
            // The follower has caught up, so a later full sync does not mean that it is too slow.
            Volatile.Write(ref _fullSyncs, 0);
        return Math.Max(0, end.Offset - applied.Offset);
    }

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

    /// <summary>Call this at the cut-over, after <see cref="Run"/> has returned.</summary>
    internal void Finish() => _replay.Finish();

    public void Dispose() => _replay.Dispose();

    private void Follow(CancellationToken stopped)
    {
        using ReplicationLink link = source.ConnectAsReplica(primarySlots, stopped);
        Checkpoint position = _replay.ResumePoint;
        (string id, long? snapshotOffset) = link.RequestChanges(position.ReplicationId, position.Offset);
        position = snapshotOffset is { } offset
            ? new Checkpoint(source.Name, id, offset, FullSync(link, stopped))
            : position with { ReplicationId = id };
        _replay.StartAt(position);
        link.Acknowledge(position.Offset, wasAsked: false);
        _isStreaming = true;
        _failures = 0;
        long origin = position.Offset - link.Input.Offset;
        while (true)
        {
            byte[][]? command = link.Input.ReadCommand();
            if (command is not null)
                _replay.Add(command, origin + link.Input.Offset);
            if (!link.Input.HasBufferedBytes)
                _replay.Flush();
            link.Acknowledge(_replay.Applied.Offset, ReplicationLink.AsksForAcknowledgment(command));
        }
    }

    /// <summary>Loads a full snapshot, and returns the database that is selected after it.</summary>
    private int FullSync(ReplicationLink link, CancellationToken stopped)
    {
        if (Interlocked.Increment(ref _fullSyncs) > FullSyncsMax)
        {
            throw new MigrationException($"the keys were copied {FullSyncsMax} times without catching up. On the source, "
                + "raise client-output-buffer-limit for replicas and repl-backlog-size");
        }
        if (_hasKeys)
            DeleteEarlierCopy();
        _replay.StartAt(startCheckpoint.Value); // The first follower to get here prepares the cluster.
        _hasKeys = true;
        using var loader = new SnapshotLoader(target, options, LoadMode.BeforeReplay, report);
        int database = link.ReadSnapshot(loader.Add, loader.Spool, source.SlotsByPrimary.Length, stopped);
        loader.Drain();
        return database;
    }

    private void DeleteEarlierCopy()
    {
        Console.Error.WriteLine("torc: the source cannot continue from the import's position. Copying again.");
        if (primarySlots.Slots is null)
            target.RequirePermissions(Permissions.Flush);
        using var cluster = new FailoverChannel(target);
        long keys = new BulkKeyOperations(cluster).CountImportedKeys(primarySlots.Slots);
        _replay.Reset();
        report.StartOver(keys);
        if (keys > 0)
        {
            Console.Error.WriteLine($"torc: warning: deleted {CountText.Of(keys, "key")} of the earlier copy. If the "
                + "source has restarted without its data, the new copy lacks them too.");
        }
    }
}
