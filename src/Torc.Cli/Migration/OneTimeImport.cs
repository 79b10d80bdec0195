using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Terminal;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>Imports a file, or a snapshot of a running server.</summary>
internal sealed class OneTimeImport(
    IImportSource source, TargetCluster target, ImportOptions options, CancellationToken cancelled) : IDisposable
{
    private readonly ImportReport _report = new();
    private readonly EvictionWatch _evictions = new(target);

    /// <summary>The commands of an append-only file, as ACL rules name them.</summary>
    private readonly SortedSet<string> _commands = new(StringComparer.Ordinal);

    private bool _hasCommands;

    /// <summary>The advice to print if <see cref="Run"/> fails at this point.</summary>
    internal string FailureAdvice { get; private set; } = "Nothing was changed.";

    internal void Run()
    {
        using var cluster = new FailoverChannel(target);
        if (options.Existing != ExistingKeys.Flush)
            UnfinishedImport.RequireNone(cluster);
        if (source.IsFile)
            CheckSource();
        if (_hasCommands)
            Replay(cluster);
        else if (source is RedisSource server)
            CopyServer(cluster, server);
        else
            Load(cluster);
        if (_evictions.MayHaveMissedEvictions && !options.AllowsEviction)
        {
            _report.WarnOnce("the cluster has an eviction policy, and not every node could be asked whether it evicted "
                + "keys. Check the result with --verify");
        }
        _report.Print();
    }

    public void Dispose() => _evictions.Dispose();

    /// <summary>
    /// Checks that a key's expiry can be suspended, which is required if commands are replayed after the snapshot.
    /// Returns an error message, or null.
    /// </summary>
    private static string? FindReplayProblem(KeyRecord key)
    {
        try
        {
            PostponedExpiry.Postpone(key.Value);
            return null;
        }
        catch (InvalidDataException error)
        {
            return $"{KeyText.Of(key.Value.Key, key.Database)}: {error.Message}";
        }
    }

    /// <summary>The checksum is at the end of a file, so the whole file is read before the first write.</summary>
    private void CheckSource()
    {
        using var checker = new SnapshotLoader(target, options, LoadMode.DryRun, _report);
        int database = 0;
        string? replayProblem = null;
        source.Read("checking", Add, checker.Spool, cancelled);
        checker.Drain();

        void Add(SourceRecord record)
        {
            _hasCommands |= record is CommandRecord;
            if (record is not CommandRecord(byte[][] arguments))
            {
                replayProblem ??= record is KeyRecord key ? FindReplayProblem(key) : null;
                checker.Add(record);
                return;
            }
            if (replayProblem is not null)
                throw new MigrationException($"{source.Name}, {replayProblem}");
            string name = ReplayRules.NameOf(arguments);
            if (name == "select")
                database = ReplayRules.DatabaseOf(arguments);
            else if (!ReplayRules.IsControl(name)
                && ReplayRules.Prepare(name, new(database, arguments), options, target.NowMs) is { } write)
                _commands.Add(write.Spec.Name);
        }
    }

    private void CopyServer(FailoverChannel cluster, RedisSource server)
    {
        var writes = new SourceWriteCheck(server, options.AllowsSourceWrites);
        var replicas = new ReplicaCheck(server);
        Load(cluster);
        FailureAdvice = "The keys were imported as they were in the source's snapshot. To replace them, add --flush.";
        using (var status = new StatusLine())
            replicas.Run(status, cancelled.ThrowIfCancellationRequested);
        writes.Run("during the import", "Stop every client that writes to it, or use --follow");
    }

    private void Load(FailoverChannel cluster)
    {
        const string evictionAlternative = ", or add --allow-eviction if the cluster is a cache that may lose keys";
        bool flushes = options.Existing == ExistingKeys.Flush;
        if (flushes)
            target.RequirePermissions([.. Permissions.Flush, .. Permissions.Load]);
        using var loader = new SnapshotLoader(target, options, LoadMode.Load, _report);
        bool hasBegun = false;
        source.Read("importing", Add, loader.Spool, cancelled);
        Begin();
        loader.Drain();
        _evictions.WaitAndRefresh();
        if (!options.AllowsEviction)
            _evictions.ThrowIfEvicted(evictionAlternative);
        else if (_evictions.Evicted > 0)
            _report.WarnOnce(_evictions.Describe());

        void Add(SourceRecord record)
        {
            Begin();
            if (!options.AllowsEviction)
                _evictions.ThrowIfEvicted(evictionAlternative);
            loader.Add(record);
        }

        // A server may still refuse to send its snapshot, so the flush waits for the first record.
        void Begin()
        {
            if (hasBegun)
                return;
            hasBegun = true;
            FailureAdvice = "Some keys may have been imported. To complete the import, run it again"
                + (options.Existing == ExistingKeys.Refuse ? " with --replace or --skip-existing." : ".");
            if (flushes)
            {
                new BulkKeyOperations(cluster).Flush();
                UnfinishedImport.Clear(cluster);
            }
            _evictions.Start(resumes: false);
        }
    }

    private void Replay(FailoverChannel cluster)
    {
        bool flushes = options.Existing == ExistingKeys.Flush;
        options.RequireReplayAllowed(cluster);
        target.RequirePermissions([.. Permissions.Replay, .. flushes ? Permissions.Flush : [], .. _commands]);
        FailureAdvice = "The import is incomplete, and its keys do not expire. Run it again with --flush.";
        var sweeps = new BulkKeyOperations(cluster);
        Checkpoint start = sweeps.BeginReplay(source.Name, flushes);
        _evictions.Start(resumes: false);
        using var loader = new SnapshotLoader(target, options, LoadMode.BeforeReplay, _report);
        using var replay = new CommandReplay(
            new FailoverChannel(target), () => target.NowMs, target.ArgumentBytesMax, PrimarySlots.Everything, start,
            options, _report);
        long commands = 0;
        source.Read("importing", Add, loader.Spool, cancelled);
        replay.Flush();
        sweeps.FinishReplay(source.Name);
        FailureAdvice = "The import is incomplete. Run it again with --flush.";
        _evictions.WaitAndRefresh();
        _evictions.ThrowIfEvicted();

        void Add(SourceRecord record)
        {
            _evictions.ThrowIfEvicted();
            if (record is not CommandRecord command)
            {
                loader.Add(record);
                return;
            }
            if (commands == 0)
                loader.Drain();
            replay.Add(command.Arguments, ++commands);
        }
    }
}
