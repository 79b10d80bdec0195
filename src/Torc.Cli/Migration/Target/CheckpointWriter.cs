using Torc.Commands.Migration;
using Torc.Protocols.Resp;
using Torc.Services.Migration;

namespace Torc.Cli.Migration.Target;

/// <summary>A command with the database that it runs in.</summary>
internal sealed record ReplayedCommand(int Database, byte[][] Arguments)
{
    public override string ToString() =>
        $"the command {string.Join(' ', Arguments.Take(2).Select(static word => KeyText.Of(word)))} in database "
        + $"{Database}";
}

internal enum CommitState
{
    Committed,

    /// <summary>The transaction as a whole was refused, and changed nothing.</summary>
    Rejected,

    /// <summary>Some commands failed, and the others took effect.</summary>
    PartlyFailed,

    /// <summary>Some commands failed, but the reply that names them was lost.</summary>
    FailedReplyLost,
}

/// <param name="State">How the transaction ended.</param>
/// <param name="Errors">Each error with its command's index, or with -1 if it belongs to none of the commands.</param>
internal sealed record CommitResult(CommitState State, params (int Index, string Text)[] Errors);

/// <summary>
/// Applies an import's commands in one transaction with the <see cref="Checkpoint"/>, a key that records the position
/// in the source after those commands.
/// </summary>
internal sealed class CheckpointWriter(IRetryingChannel cluster, int firstSlot, Checkpoint stored)
{
    private readonly string _key = Checkpoint.KeyOf(firstSlot);

    internal Checkpoint Stored { get; private set; } = stored;

    internal void Store(Checkpoint checkpoint)
    {
        cluster.CallOrThrow(0, "SET", _key, checkpoint);
        Stored = checkpoint;
    }

    /// <summary>Until the next checkpoint, an import that restarts has to copy the keys again.</summary>
    internal void Invalidate() => Store(new Checkpoint(Stored.Source));

    /// <summary>
    /// Runs a flush or SWAPDB, which would delete or move the checkpoint key, and then stores an invalid checkpoint.
    /// </summary>
    internal void RunFlushOrSwap(Action change)
    {
        UnfinishedImport.Record(cluster, ImportPhase.Flushing, Stored.Source);
        cluster.CallOrThrow(0, "DEL", _key);
        change();
        Invalidate();
        UnfinishedImport.Record(cluster, ImportPhase.Replaying, Stored.Source);
    }

    /// <summary>
    /// A failed command does not undo a transaction. The transaction therefore first marks the checkpoint as failed,
    /// and replaces the mark only if every command succeeds, so the failure is found even if the reply is lost.
    /// </summary>
    internal CommitResult Commit(IReadOnlyList<ReplayedCommand> commands, Checkpoint next)
    {
        using CommandBatch transaction = new CommandBatch().Add("MULTI").Add("SET", _key, next.Failed);
        List<int> queued = [-1]; // for each queued command, its index in commands, or -1 for bookkeeping
        for (int index = 0, database = 0; index < commands.Count; index++)
        {
            if (commands[index].Database != database)
            {
                database = commands[index].Database;
                transaction.Add("SELECT", database);
                queued.Add(index);
            }
            transaction.Add(commands[index].Arguments.AsSpan());
            queued.Add(index);
        }
        transaction.Add("SELECT", 0).Add("TORC.CHECKPOINT", _key, next).Add("EXEC");
        queued.AddRange(-1, -1);
        CommitResult result = FailoverChannel.Retry(() => TryCommit(transaction, queued, next));
        if (result.State != CommitState.Rejected)
            Stored = result.State == CommitState.Committed ? next : next.Failed;
        return result;
    }

    private static (int Index, string Text)[] ErrorsIn(IEnumerable<RespValue> replies, List<int> queued) =>
        [.. replies.Zip(queued).Where(static pair => pair.First.IsError)
            .Select(static pair => (pair.Second, pair.First.Text))];

    /// <summary>
    /// First finds out whether an earlier attempt has committed. Such an attempt may also still be running on a stalled
    /// node, but both watch the checkpoint, so only one of them can commit.
    /// </summary>
    private CommitResult TryCommit(CommandBatch transaction, List<int> queued, Checkpoint next)
    {
        using CommandBatch watch = CommandBatch.InDatabase(0).Add("UNWATCH").Add("WATCH", _key).Add("GET", _key);
        RespValue[] replies = cluster.CallOnce(watch);
        if (Array.Find(replies, static reply => reply.IsError) is { } error)
            throw new MigrationException($"the cluster refuses to watch {_key}: {error.Text}");
        if (replies[^1].Text == next.ToString())
            return new CommitResult(CommitState.Committed);
        if (replies[^1].Text == next.Failed.ToString())
            return new CommitResult(CommitState.FailedReplyLost);
        if (replies[^1].Text != Stored.ToString())
        {
            throw new MigrationException($"the key {_key}, in which the import records its progress, was changed or "
                + "evicted. Check that no other import is running and that the data fits into maxmemory");
        }
        replies = cluster.CallOnce(transaction);
        RespValue exec = replies[^1];
        if (exec.IsNull)
            throw new IOException("the checkpoint changed during a commit");
        if (exec.IsError)
            return new CommitResult(CommitState.Rejected, [.. ErrorsIn(replies[1..^1], queued), (-1, exec.Text)]);
        // Drop the last error, in which TORC.CHECKPOINT only reports that an earlier command failed.
        return ErrorsIn(exec.Items, queued) is [_, ..] errors
            ? new CommitResult(CommitState.PartlyFailed, errors.Length > 1 ? errors[..^1] : errors)
            : new CommitResult(CommitState.Committed);
    }
}
