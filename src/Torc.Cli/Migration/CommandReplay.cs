using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// Applies the write commands of one Redis primary or append-only file to the cluster, in order and exactly once. It
/// collects consecutive commands into a batch, which a <see cref="WriteRunner"/> applies together with a
/// <see cref="Checkpoint"/> that records the position in the source.
/// </summary>
internal sealed class CommandReplay : IDisposable
{
    private const int BatchArguments = 4_000, BatchBytes = 256 << 10;

    /// <summary>
    /// A transaction from the source is split only if it exceeds this multiple of the normal batch size.
    /// </summary>
    private const int TransactionBatchesMax = TransactionLimits.ArgumentsMax / BatchArguments;

    private readonly IRetryingChannel _cluster;
    private readonly Func<long> _clusterMs;
    private readonly int _argumentBytes;
    private readonly CheckpointWriter _checkpoints;
    private readonly PrimarySlots _primarySlots;
    private readonly ImportOptions _options;
    private readonly ImportReport _report;
    private readonly SourceKeys? _source;
    private readonly StaleKeys? _stale; // keys to copy from the source, because a command on them failed
    private readonly InexactKeys? _inexact; // keys whose replayed commands may give a different result than in Redis
    private readonly WriteRunner _runner;
    private readonly List<PreparedWrite> _pending = [];
    private long _pendingArguments, _pendingBytes;
    private long _receivedOffset;
    private int _database;
    private volatile Checkpoint _applied;
    private bool _isInTransaction;

    /// <summary>
    /// Takes ownership of the channel. <paramref name="source"/> is null for an append-only file, from which individual
    /// keys cannot be read.
    /// </summary>
    internal CommandReplay(
        IRetryingChannel cluster, Func<long> clusterMs, int argumentBytes, PrimarySlots primarySlots, Checkpoint start,
        ImportOptions options, ImportReport report, SourceKeys? source = null)
    {
        _cluster = cluster;
        _clusterMs = clusterMs;
        _argumentBytes = argumentBytes;
        _checkpoints = new CheckpointWriter(_cluster, primarySlots.FirstSlot, start);
        _primarySlots = primarySlots;
        _options = options;
        _report = report;
        _source = source;
        if (source is not null)
        {
            var copier = new KeyCopier(source, primarySlots.Slots is not null, cluster, argumentBytes, options, report);
            _stale = new StaleKeys(copier);
            _inexact = new InexactKeys(cluster, primarySlots.FirstSlot, copier, report);
        }
        _runner = new WriteRunner(cluster, argumentBytes, primarySlots, _checkpoints, _stale, _inexact, options, report);
        _receivedOffset = start.Offset;
        _database = start.Database;
        _applied = start;
    }

    /// <summary>The position up to which the cluster has the result of every command. Any thread may read it.</summary>
    internal Checkpoint Applied => _applied;

    /// <summary>Where to continue after a lost connection. It is invalid if the keys must be copied again.</summary>
    internal Checkpoint ResumePoint => _checkpoints.Stored.CanResume ? _applied : new Checkpoint(_applied.Source);

    /// <summary>Deletes the keys that came from this primary, before a new snapshot of it is loaded.</summary>
    internal void Reset()
    {
        _checkpoints.Invalidate();
        _applied = _checkpoints.Stored;
        _inexact?.Clear();
        if (_primarySlots.Slots is { } slots)
            new BulkKeyOperations(_cluster).DeleteSlots(slots, ClusterReader.Databases);
        else
            _checkpoints.RunFlushOrSwap(new BulkKeyOperations(_cluster).Flush);
    }

    /// <summary>Continues from a position, and forgets the commands that were received but not applied.</summary>
    internal void StartAt(Checkpoint position)
    {
        _checkpoints.Store(position);
        _applied = position;
        _receivedOffset = position.Offset;
        _database = position.Database;
        _isInTransaction = false;
        _stale?.Clear();
        ClearPending();
    }

    /// <param name="command">The name and the arguments.</param>
    /// <param name="endOffset">The position after the command.</param>
    /// <exception cref="IOException">The replay has to continue from <see cref="ResumePoint"/>.</exception>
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
            || _pendingBytes >= Math.Min(batches * BatchBytes, _argumentBytes / 8)
            || endOffset >= _stale?.PendingCopyOffset
            || _pending is [.., { Spec.Keys.IsNone: true }]) // After a flush or SWAPDB, names refer to other keys.
            Commit();
    }

    /// <summary>Applies the commands that have arrived, unless they end inside a transaction.</summary>
    internal void Flush()
    {
        if (!_isInTransaction)
            Commit();
    }

    /// <summary>Copies the keys that may still be wrong. Call this at the cut-over, after the last command.</summary>
    internal void Finish() => _inexact?.Copy(_stale!.Names, offset =>
    {
        // Resuming would apply the commands since the checkpoint to a copy that already has their results.
        if (offset != _applied.Offset && _checkpoints.Stored.CanResume)
            _checkpoints.Invalidate();
    });

    public void Dispose() => _cluster.Dispose();

    private void AddWrite(string name, byte[][] arguments, long endOffset)
    {
        // Before Redis 7.0, claiming a deleted entry keeps it pending. Later versions send XCLAIM to remove it.
        bool needsKeepRef = name == "xclaim" && _source?.MajorVersion < 7;
        bool isInexact = needsKeepRef && _runner.RejectsXClaimKeepRef;
        if (needsKeepRef && !isInexact)
            arguments = [.. arguments, [.. "KEEPREF"u8]];
        PreparedWrite? write = ReplayRules.Prepare(name, new(_database, arguments), _options, _clusterMs());
        if (write is null or { Kind: WriteKind.Skipped }
            || (write.Kind == WriteKind.FromUnsupportedDatabase && _source is null))
        {
            _report.WarnOnce($"the command {KeyText.Of(arguments[0])} is skipped in database {_database}");
            _report.Add(ImportReport.Counter.Unsupported);
        }
        if (write is null)
            return;
        _primarySlots.CheckOwnership(write.Spec, write.Arguments);
        _pending.Add(write with { EndPosition = (endOffset, _database), IsInexact = isInexact });
        _pendingArguments += write.Arguments.Length;
        _pendingBytes += write.Bytes;
    }

    private void Commit()
    {
        _inexact?.Track(_pending);
        for (int done = 0; done < _pending.Count;)
        {
            int count = _runner.ApplySome(_pending[done..], _applied);
            done += count;
            _report.Add(ImportReport.Counter.Commands, count);
            if (_stale is not { IsEmpty: false })
                _applied = _checkpoints.Stored;
        }
        _inexact?.Prune();
        ClearPending();
        Checkpoint next = _applied with { Offset = _receivedOffset, Database = _database };
        if (_stale is { IsEmpty: false })
        {
            _stale.Advance(next);
            if (!_stale.IsEmpty)
                return;
            _checkpoints.Store(next);
        }
        _applied = next;
    }

    private void ClearPending()
    {
        _pending.Clear();
        _pendingArguments = 0;
        _pendingBytes = 0;
    }
}
