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

    private readonly IRetryingChannel _cluster;
    private readonly int _argumentBytes;
    private readonly CheckpointWriter _checkpoints;
    private readonly SlotShare _share;
    private readonly ImportOptions _options;
    private readonly ImportReport _report;
    private readonly List<ReplayedCommand> _pending = [];
    private long _pendingArguments, _pendingBytes;
    private long _receivedOffset;
    private int _database;
    private volatile Checkpoint _applied;
    private bool _isInTransaction;

    /// <summary>Takes ownership of the channel.</summary>
    internal CommandReplay(
        IRetryingChannel cluster, int argumentBytes, SlotShare share, Checkpoint start, ImportOptions options,
        ImportReport report)
    {
        _cluster = cluster;
        _argumentBytes = argumentBytes;
        _checkpoints = new CheckpointWriter(_cluster, share.First, start);
        _share = share;
        _options = options;
        _report = report;
        _receivedOffset = start.Offset;
        _database = start.Database;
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
            _checkpoints.RunWithoutKey(new ClusterSweeps(_cluster).Flush);
    }

    /// <summary>Continues from a position, and forgets the commands that were received but not applied.</summary>
    internal void StartAt(Checkpoint position)
    {
        _checkpoints.Store(position);
        _receivedOffset = position.Offset;
        _database = position.Database;
        _isInTransaction = false;
        MarkApplied(position);
    }

    /// <param name="command">The name and the arguments.</param>
    /// <param name="endOffset">The position after the command.</param>
    /// <exception cref="IOException">The outcome is unknown, so the keys must be copied again.</exception>
    internal void Add(byte[][] command, long endOffset)
    {
        string name = ReplayRules.NameOf(command);
        if (name == "select")
            _database = ReplayRules.DatabaseOf(command);
        else if (name is "multi" or "exec")
            _isInTransaction = name == "multi";
        else if (!ReplayRules.IsControl(name))
            AddWrite(name, command, endOffset);
        _receivedOffset = endOffset;
        int batches = _isInTransaction ? TransactionBatchesMax : 1;
        if (_pendingArguments >= batches * BatchArguments
            || _pendingBytes >= Math.Min(batches * BatchBytes, _argumentBytes / 8))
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
        int database = _database;
        if (ReplayRules.Prepare(name, new(database, arguments), _options) is not var (command, spec, restored))
        {
            _report.WarnOnce($"the command {KeyText.Of(arguments[0])} is skipped in database {database}");
            _report.Add(ImportReport.Counter.Unsupported);
            return;
        }
        _share.CheckOwnership(spec, arguments);
        long bytes = arguments.Sum(static argument => argument.LongLength);
        if (restored is null && !spec.Keys.IsNone && bytes < _argumentBytes / 4)
        {
            _pending.Add(command);
            _pendingArguments += arguments.Length;
            _pendingBytes += bytes;
            return;
        }
        Commit();
        Checkpoint next = _applied with { Offset = endOffset };
        if (restored is not null)
            Restore(database, restored);
        else
            RunAlone(name, command, hasKeys: !spec.Keys.IsNone);
        _checkpoints.Store(next);
        _report.Add(ImportReport.Counter.Commands);
        MarkApplied(next);
    }

    private void Commit()
    {
        Checkpoint next = _applied with { Offset = _receivedOffset, Database = _database };
        if (_pending.Count > 0)
            _checkpoints.Commit(_pending, next);
        _report.Add(ImportReport.Counter.Commands, _pending.Count);
        MarkApplied(next);
    }

    private void MarkApplied(Checkpoint position)
    {
        _applied = position;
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
        LoadCommand.Write(batch.Next(), value, _argumentBytes);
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
        if (name is "swapdb" or "flushall" or "flushdb")
            _checkpoints.RunWithoutKey(() => RunOnce(command));
        else
            RunOnce(command);
    }

    private void RunOnce(ReplayedCommand command)
    {
        using CommandBatch batch = CommandBatch.In(command.Database).Add(command.Arguments.AsSpan());
        if (_cluster.CallOnce(batch)[1] is { IsError: true } error)
            throw new MigrationException($"the cluster refuses {command}: {error.Text}");
    }
}
