using Torc.Cli.Migration.Sources;
using Torc.Cli.Migration.Target;
using Torc.Cli.Restore;
using Torc.Commands.Migration;
using Torc.Services.Migration;

namespace Torc.Cli.Migration;

/// <summary>
/// Applies an import's replayed writes to the cluster, in transactions where possible and individually otherwise, and
/// handles rejected commands.
/// </summary>
/// <remarks>
/// The stored checkpoint allows resuming only while the cluster has exactly the source's data at that position. It is
/// invalid while a command runs outside a transaction and while keys are stale, so a failure at such a time forces a
/// full resynchronization.
/// </remarks>
/// <param name="cluster">The connection to the cluster.</param>
/// <param name="argumentBytes">The cluster's limit for one argument.</param>
/// <param name="primarySlots">The hash slots of the primary.</param>
/// <param name="checkpoints">Stores the replication position in the cluster.</param>
/// <param name="stale">
/// The keys to copy again because a write failed. Null for an append-only file, from which keys cannot be copied.
/// </param>
/// <param name="inexact">
/// The keys to copy again at the cut-over because replay may not reproduce them exactly. Null for an append-only file.
/// </param>
/// <param name="options">The import options, which determine whether a rejected function library is skipped.</param>
/// <param name="report">Receives the warnings.</param>
internal sealed class WriteRunner(
    IRetryingChannel cluster, int argumentBytes, PrimarySlots primarySlots, CheckpointWriter checkpoints, StaleKeys? stale,
    InexactKeys? inexact, ImportOptions options, ImportReport report)
{
    private const string NoSuchKey = "ERR no such key", UnknownClaimOption = "ERR Unrecognized XCLAIM option";

    private readonly TransactionLimits _limits = new(cluster, argumentBytes);

    /// <summary>
    /// Whether a node has rejected XCLAIM's KEEPREF option. The cluster's feature level does not guarantee support for
    /// it.
    /// </summary>
    internal bool RejectsXClaimKeepRef { get; private set; }

    /// <summary>Applies one or more writes from the start of the list, and returns their number.</summary>
    /// <param name="writes">The writes that are left.</param>
    /// <param name="stream">Identifies the source and its stream.</param>
    internal int ApplySome(List<PreparedWrite> writes, Checkpoint stream)
    {
        int count = _limits.CountForTransaction(writes);
        if (count > 0)
            Transact(writes[..count], stream);
        else
            ApplyAlone(writes[0], stream);
        return Math.Max(count, 1);
    }

    /// <summary>Copying the key cannot help if the cluster is full or the user is denied or throttled.</summary>
    private static bool IsFatal(string error) =>
        error.Split(' ')[0] is "OOM" or "DISKFULL" or "DAMAGED" or "NOPERM" or "THROTTLED"
        || error.Contains(": THROTTLED ", StringComparison.Ordinal);

    /// <summary>Each primary of a cluster replicates the same functions and indexes as the first one.</summary>
    private bool IsDuplicate(PreparedWrite write) => primarySlots.FirstSlot != 0 && write.Spec.Keys.IsNone
        && (write.Name == "function" || IndexCommands.IsSearchCommand(write.Name));

    private Checkpoint CheckpointAfter(PreparedWrite write, Checkpoint stream) => stale is { IsEmpty: false }
        ? new Checkpoint(stream.Source, Offset: write.EndPosition.Offset)
        : stream with { Offset = write.EndPosition.Offset, Database = write.EndPosition.Database };

    private void Transact(List<PreparedWrite> writes, Checkpoint stream)
    {
        List<PreparedWrite> sent = writes.FindAll(write => stale?.SkipIfStale(write) != true);
        if (sent.Count == 0)
            return;
        List<(ReplayedCommand Command, PreparedWrite Write)> commands = CommandMerger.Merge(sent);
        CommitResult result = checkpoints.Commit(
            commands.ConvertAll(static merged => merged.Command), CheckpointAfter(writes[^1], stream));
        foreach ((int index, string error) in result.Errors)
        {
            if (IsFatal(error) || (index < 0 && result.State == CommitState.PartlyFailed))
            {
                string subject = index < 0 ? "a write" : $"{commands[index].Command}";
                throw new MigrationException($"the cluster refuses {subject}: {error}");
            }
        }
        switch (result.State)
        {
            case CommitState.Committed:
                return;
            case CommitState.Rejected when writes is [var only]:
                ApplyAlone(only, stream);
                return;
            case CommitState.Rejected:
                Transact(writes[..(writes.Count / 2)], stream);
                Transact(writes[(writes.Count / 2)..], stream);
                return;
            case CommitState.FailedReplyLost when stale is null:
                throw new MigrationException("the cluster refused a replayed command, and the reply that names it was "
                    + "lost. The keys have to be copied again");
            case CommitState.FailedReplyLost:
                sent.ForEach(stale.Add);
                break;
            default:
                Array.ForEach(result.Errors, error => OnRefused(commands[error.Index].Write, error.Text));
                // The commands after a failed one have run on a wrong value.
                writes.ForEach(write => stale?.SkipIfStale(write));
                break;
        }
        checkpoints.Store(CheckpointAfter(writes[^1], stream));
    }

    private void ApplyAlone(PreparedWrite write, Checkpoint stream)
    {
        if (stale?.SkipIfStale(write) == true)
            return;
        if (write.Kind == WriteKind.FromUnsupportedDatabase && stale is not null)
        {
            checkpoints.Invalidate();
            stale.Add(write);
        }
        else if (write.RestoreValue is not null)
        {
            Restore(write);
        }
        else if (write.Name is "swapdb" or "flushall" or "flushdb")
        {
            ChangeDatabases(write);
        }
        else if (!IsDuplicate(write))
        {
            RunAlone(write);
        }
        checkpoints.Store(CheckpointAfter(write, stream));
    }

    /// <summary>
    /// Applies RESTORE like loading a key from a snapshot, which suspends field expiry during the import and is safe to
    /// retry.
    /// </summary>
    private void Restore(PreparedWrite write)
    {
        using var batch = CommandBatch.InDatabase(write.Command.Database);
        LoadCommand.Write(batch.BeginCommand(), write.RestoreValue!, argumentBytes);
        if (cluster.Call(batch)[1] is { IsError: true } error)
            OnRefused(write, error.Text);
    }

    private void ChangeDatabases(PreparedWrite write)
    {
        checkpoints.Invalidate();
        (int first, int second) = ReplayRules.DatabasesOf(write.Name, write.Command);
        if (write.Name != "swapdb" && primarySlots.Slots is { } slots)
        {
            new BulkKeyOperations(cluster).DeleteSlots(slots, write.Name == "flushall" ? ClusterReader.Databases : [first]);
            return;
        }
        checkpoints.RunFlushOrSwap(inexact is null ? Change : () => inexact.RunFlushOrSwap(Change, Rename));
        stale?.Swap(first, second);

        void Change()
        {
            if (CallOnce(write.Command) is { } error)
                throw new MigrationException($"the cluster refuses {write.Command}: {error}");
        }

        KeyName? Rename(KeyName name) => write.Name == "swapdb" ? name.AfterSwapDb(first, second)
            : write.Name == "flushall" || name.Database == first ? null : name;
    }

    private void RunAlone(PreparedWrite write)
    {
        if (write.Kind == WriteKind.Index)
        {
            // Retrying is safe, because a repeated index command only fails, which does not stop the import.
            using CommandBatch batch = CommandBatch.InDatabase(write.Command.Database).Add(write.Arguments.AsSpan());
            if (cluster.Call(batch)[1] is { IsError: true } reply)
            {
                report.WarnOnce($"{write.Command} is skipped: {reply.Text.TrimEnd('.', ' ')}. No keys are affected, "
                    + "but check your search indexes before the cut-over");
            }
            return;
        }
        checkpoints.Invalidate();
        foreach (ReplayedCommand piece in write.CommandsToSend.SelectMany(_limits.Split))
        {
            if (CallOnce(piece) is { } error)
            {
                OnRefused(write, error);
                return;
            }
        }
    }

    /// <summary>Returns the error, if the command fails.</summary>
    private string? CallOnce(ReplayedCommand command)
    {
        using CommandBatch batch = CommandBatch.InDatabase(command.Database).Add(command.Arguments.AsSpan());
        return cluster.CallOnce(batch)[1] is { IsError: true } error ? error.Text : null;
    }

    private void OnRefused(PreparedWrite write, string error)
    {
        string refusal = $"the cluster refuses {write.Command}: {error}";
        if (IsFatal(error))
            throw new MigrationException(refusal);
        RejectsXClaimKeepRef |= error.StartsWith(UnknownClaimOption, StringComparison.Ordinal);
        if ((write.MayLackSourceKey && error == NoSuchKey)
            || (write.Name == "function" && options.SkipsUnsupported))
        {
            report.WarnOnce($"the command {KeyText.Of(write.Arguments[0])} is skipped: {error}");
            report.Add(ImportReport.Counter.Unsupported);
        }
        else if (write.Spec.Keys.IsNone)
        {
            throw new MigrationException(refusal);
        }
        else if (stale is null)
        {
            throw new MigrationException($"{refusal.TrimEnd('.')}. Import an RDB file or the running server instead, "
                + "which needs only the command's result");
        }
        else
        {
            report.WarnOnce($"the cluster refuses a replayed {KeyText.Of(write.Arguments[0])}, so the import copies "
                + "the result of such a command from the source");
            if (write.RestoreValue is not null)
                checkpoints.Invalidate();
            stale.Add(write);
        }
    }
}
