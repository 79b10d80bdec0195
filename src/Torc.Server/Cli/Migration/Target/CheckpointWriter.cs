using Torc.Commands.Migration;
using Torc.Protocols.Resp;
using Torc.Server.Services.Migration;

namespace Torc.Server.Cli.Migration.Target;

/// <summary>A command with the database that it runs in.</summary>
internal sealed record ReplayedCommand(int Database, byte[][] Arguments)
{
    public override string ToString() =>
        $"the command {string.Join(' ', Arguments.Take(2).Select(static word => KeyText.Of(word)))} in database "
        + $"{Database}";
}

/// <summary>Applies commands together with the <see cref="Checkpoint"/> that follows them.</summary>
internal sealed class CheckpointWriter(IRetryingChannel cluster, int firstSlot, Checkpoint stored)
{
    private readonly string _key = Checkpoint.KeyOf(firstSlot);

    internal Checkpoint Stored { get; private set; } = stored;

    internal void Store(Checkpoint checkpoint)
    {
        cluster.Require(0, "SET", _key, checkpoint);
        Stored = checkpoint;
    }

    /// <summary>Until the next checkpoint, an import that restarts has to copy the keys again.</summary>
    internal void Invalidate() => Store(new Checkpoint(Stored.Source));

    /// <summary>Runs a flush or SWAPDB, which would delete or move the key, and stores an invalid checkpoint.</summary>
    internal void RunWithoutKey(Action change)
    {
        OpenImport.Record(cluster, ImportPhase.Flushing, Stored.Source);
        cluster.Require(0, "DEL", _key);
        change();
        Invalidate();
        OpenImport.Record(cluster, ImportPhase.Replaying, Stored.Source);
    }

    /// <summary>
    /// A failed command does not undo a transaction. The transaction therefore first marks the checkpoint as failed,
    /// and replaces the mark only if every command succeeds, so the failure is found even if the reply is lost.
    /// </summary>
    internal void Commit(IReadOnlyList<ReplayedCommand> commands, Checkpoint next)
    {
        using CommandBatch transaction = new CommandBatch().Add("MULTI").Add("SET", _key, next.Failed);
        List<ReplayedCommand?> queued = [null];
        foreach (ReplayedCommand command in commands)
        {
            if (command.Database != (queued[^1]?.Database ?? 0))
            {
                transaction.Add("SELECT", command.Database);
                queued.Add(command);
            }
            transaction.Add(command.Arguments.AsSpan());
            queued.Add(command);
        }
        transaction.Add("SELECT", 0).Add("TORC.CHECKPOINT", _key, next).Add("EXEC");
        queued.AddRange(null, null);
        if (FailoverChannel.Retry(() => TryCommit(transaction, next)) is [_, .. var accepted, var result])
        {
            if (result.IsError)
                throw FirstError(accepted) ?? new MigrationException($"the cluster refuses a write: {result.Text}");
            if (FirstError(result.Items) is { } error)
                throw error;
        }
        Stored = next;

        MigrationException? FirstError(IEnumerable<RespValue> replies) => replies
            .Zip(queued, static (reply, command) => reply.IsError
                ? new MigrationException($"the cluster refuses {command?.ToString() ?? "a write"}: {reply.Text}")
                : null)
            .FirstOrDefault(static error => error is not null);
    }

    /// <summary>
    /// Returns no replies if an earlier attempt has committed. Such an attempt may also still be running on a stalled
    /// node, but both watch the checkpoint, so only one of them can commit.
    /// </summary>
    private RespValue[] TryCommit(CommandBatch transaction, Checkpoint next)
    {
        using CommandBatch watch = CommandBatch.In(0).Add("UNWATCH").Add("WATCH", _key).Add("GET", _key);
        RespValue[] replies = cluster.CallOnce(watch);
        if (Array.Find(replies, static reply => reply.IsError) is { } error)
            throw new MigrationException($"the cluster refuses to watch {_key}: {error.Text}");
        if (replies[^1].Text == next.ToString())
            return [];
        if (replies[^1].Text == next.Failed.ToString())
        {
            throw new MigrationException("the cluster refused a replayed command, and the reply that names it was "
                + "lost. The keys have to be copied again");
        }
        if (replies[^1].Text != Stored.ToString())
        {
            throw new MigrationException($"the key {_key}, in which the import records its progress, was changed or "
                + "evicted. Check that no other import is running and that the data fits into maxmemory");
        }
        replies = cluster.CallOnce(transaction);
        return replies[^1].IsNull ? throw new IOException("the checkpoint changed during a commit") : replies;
    }
}
