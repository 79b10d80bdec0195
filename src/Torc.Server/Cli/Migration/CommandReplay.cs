using Torc.Commands.Migration;
using Torc.Commands.Restore.Reading;
using Torc.Server.Cli.Migration.Sources;
using Torc.Server.Cli.Migration.Target;
using Torc.Server.Cli.Restore;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Migration;

/// <summary>
/// Applies the write commands of one primary or append-only file, in order and exactly once. Consecutive commands form
/// one transaction with a <see cref="Checkpoint"/>. A command that cannot be part of a transaction, such as FLUSHALL,
/// runs alone while the checkpoint is invalid, so a failure at that moment leads to a new copy instead of a guess.
/// </summary>
internal sealed class CommandReplay : IDisposable
{
    private const int BatchArguments = 4_000, BatchBytes = 256 << 10;

    /// <summary>A transaction of the source stays in one piece up to this multiple of the usual batch.</summary>
    private const int TransactionBatchesMax = 8;

    private readonly TargetCluster _target;
    private readonly FailoverChannel _cluster;
    private readonly CheckpointWriter _checkpoints;
    private readonly SlotShare _share;
    private readonly ImportOptions _options;
    private readonly ImportReport _report;
    private readonly List<ReplayedCommand> _pending = [];
    private long _pendingArguments, _pendingBytes;
    private Checkpoint _received;
    private volatile Checkpoint _applied;
    private bool _isInTransaction;

    internal CommandReplay(
        TargetCluster target, SlotShare share, Checkpoint start, ImportOptions options, ImportReport report)
    {
        _target = target;
        _cluster = new FailoverChannel(target);
        _checkpoints = new CheckpointWriter(_cluster, share.First, start);
        _share = share;
        _options = options;
        _report = report;
        _received = start;
        _applied = start;
    }

    /// <summary>The position up to which the cluster has acknowledged every command. Any thread may read it.</summary>
    internal Checkpoint Applied => _applied;

    /// <summary>Deletes the keys that came from this primary, before a new snapshot of it is loaded.</summary>
    internal void Reset()
    {
        Invalidate();
        if (_share.Slots is { } slots)
            new ClusterSweeps(_cluster).DeleteSlots(slots, ClusterReader.Databases);
        else
            new ClusterSweeps(_cluster).Flush();
        Invalidate();
    }

    /// <summary>Continues from a position, and forgets the commands that were received but not applied.</summary>
    internal void StartAt(Checkpoint position)
    {
        _checkpoints.Store(position);
        _received = position;
        _isInTransaction = false;
        MarkApplied();
    }

    /// <param name="command">The name and the arguments.</param>
    /// <param name="endOffset">The position after the command.</param>
    /// <exception cref="IOException">The outcome is unknown, so the keys must be copied again.</exception>
    internal void Add(byte[][] command, long endOffset)
    {
        string name = ReplayRules.NameOf(command);
        if (name == "select")
            _received = _received with { Database = ReplayRules.DatabaseOf(command) };
        else if (name is "multi" or "exec")
            _isInTransaction = name == "multi";
        else if (!ReplayRules.IsControl(name))
            AddWrite(name, command, endOffset);
        _received = _received with { Offset = endOffset };
        int batches = _isInTransaction ? TransactionBatchesMax : 1;
        if (_pendingArguments >= batches * BatchArguments
            || _pendingBytes >= Math.Min(batches * BatchBytes, _target.ArgumentBytes / 8))
            Commit();
    }

    /// <summary>Applies the commands that have arrived, unless they end inside a transaction.</summary>
    internal void Flush()
    {
        if (!_isInTransaction)
            Commit();
    }

    public void Dispose() => _cluster.Dispose();

    private void AddWrite(string name, byte[][] arguments, long endOffset)
    {
        int database = _received.Database;
        if (ReplayRules.Prepare(new(database, arguments), _options) is not var (command, spec, restored))
        {
            _report.WarnOnce($"the command {KeyText.Of(arguments[0])} is skipped in database {database}");
            _report.Add(ImportReport.Counter.Unsupported);
            return;
        }
        _share.CheckOwnership(spec, arguments);
        long bytes = arguments.Sum(static argument => argument.LongLength);
        if (restored is null && !spec.Keys.IsNone && bytes < _target.ArgumentBytes / 4)
        {
            _pending.Add(command);
            _pendingArguments += arguments.Length;
            _pendingBytes += bytes;
            return;
        }
        Commit();
        if (restored is not null)
            Restore(database, restored);
        else
            RunAlone(name, command, hasKeys: !spec.Keys.IsNone);
        _received = _received with { Offset = endOffset };
        _checkpoints.Store(_received);
        _report.Add(ImportReport.Counter.Commands);
        MarkApplied();
    }

    private void Commit()
    {
        if (_pending.Count > 0)
            _checkpoints.Commit(_pending, _received);
        _report.Add(ImportReport.Counter.Commands, _pending.Count);
        MarkApplied();
    }

    private void MarkApplied()
    {
        _applied = _received;
        _pending.Clear();
        _pendingArguments = 0;
        _pendingBytes = 0;
    }

    private void Invalidate()
    {
        _checkpoints.Invalidate();
        _applied = _checkpoints.Stored;
    }

    /// <summary>Loads the value like a key of a snapshot, which holds its field TTLs and is safe to repeat.</summary>
    private void Restore(int database, SavedValue value)
    {
        using var batch = CommandBatch.In(database);
        LoadCommand.Write(batch.Next(), value, _target.ArgumentBytes);
        _cluster.Require(batch);
    }

    private void RunAlone(string name, ReplayedCommand command, bool hasKeys)
    {
        Invalidate();
        if (name is "flushall" or "flushdb" && _share.Slots is { } slots)
        {
            IEnumerable<int> databases = name == "flushall" ? ClusterReader.Databases : [command.Database];
            new ClusterSweeps(_cluster).DeleteSlots(slots, databases);
            return;
        }
        // Each primary of a cluster has its own copy of the functions and indexes.
        if (_share.First != 0 && !hasKeys && name is "function" or ['f', 't', '.', ..])
            return;
        if (name == "swapdb")
            _cluster.Require(0, "DEL", Checkpoint.KeyOf(_share.First));
        using CommandBatch batch = CommandBatch.In(command.Database).Add(command.Arguments.AsSpan());
        if (_cluster.CallOnce(batch)[1] is { IsError: true } error)
        {
            Invalidate();
            throw new MigrationException($"the cluster refuses {command}: {error.Text}");
        }
    }
}
