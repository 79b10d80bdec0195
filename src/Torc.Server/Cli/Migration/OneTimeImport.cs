using Torc.Commands.Migration;
using Torc.Server.Cli.Migration.Sources;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Migration;

/// <summary>Imports a file, or a snapshot of a running server.</summary>
internal sealed class OneTimeImport(
    IImportSource source, TargetCluster target, ImportOptions options, CancellationToken cancelled)
{
    private readonly ImportReport _report = new();
    private bool _hasCommands;

    /// <summary>What the operator has to know if <see cref="Run"/> fails now.</summary>
    internal string Aftermath { get; private set; } = "Nothing was changed.";

    internal void Run()
    {
        using var cluster = new FailoverChannel(target);
        if (options.Existing != ExistingKeys.Flush)
            OpenImport.RequireNone(cluster);
        if (source.IsFile)
            CheckSource();
        if (_hasCommands)
            Replay(cluster);
        else
            Load(cluster);
        _report.Print();
    }

    /// <summary>The checksum is at the end of a file, so the whole file is read before the first write.</summary>
    private void CheckSource()
    {
        using var checker = new SnapshotLoader(target, options, LoadMode.Check, _report);
        int database = 0;
        source.Read("checking", Add, cancelled);
        checker.Drain();

        void Add(SourceRecord record)
        {
            _hasCommands |= record is CommandRecord;
            if (record is not CommandRecord(byte[][] arguments))
            {
                checker.Add(record);
                return;
            }
            string name = ReplayRules.NameOf(arguments);
            if (name == "select")
                database = ReplayRules.DatabaseOf(arguments);
            else if (!ReplayRules.IsControl(name))
                ReplayRules.Prepare(name, new ReplayedCommand(database, arguments), options);
        }
    }

    private void Load(FailoverChannel cluster)
    {
        using var loader = new SnapshotLoader(target, options, LoadMode.Load, _report);
        bool hasBegun = false;
        source.Read("importing", Add, cancelled);
        Begin();
        loader.Drain();

        void Add(SourceRecord record)
        {
            Begin();
            loader.Add(record);
        }

        // A server may still refuse to send its snapshot, so the flush waits for the first record.
        void Begin()
        {
            if (hasBegun)
                return;
            hasBegun = true;
            Aftermath = "Some keys may have been imported. To complete the import, run it again"
                + (options.Existing == ExistingKeys.Refuse ? " with --replace or --skip-existing." : ".");
            if (options.Existing != ExistingKeys.Flush)
                return;
            new ClusterSweeps(cluster).Flush();
            OpenImport.Clear(cluster);
        }
    }

    private void Replay(FailoverChannel cluster)
    {
        options.CheckReplay(cluster);
        Aftermath = "The import is incomplete, and its keys do not expire. Run it again with --flush.";
        var sweeps = new ClusterSweeps(cluster);
        Checkpoint start = sweeps.BeginReplay(source.Name, flushes: options.Existing == ExistingKeys.Flush);
        using var loader = new SnapshotLoader(target, options, LoadMode.BeforeReplay, _report);
        using var replay = new CommandReplay(
            new FailoverChannel(target), target.ArgumentBytes, SlotShare.Everything, start, options, _report);
        long commands = 0;
        source.Read("importing", Add, cancelled);
        replay.Flush();
        sweeps.FinishReplay(source.Name);

        void Add(SourceRecord record)
        {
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
