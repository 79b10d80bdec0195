using Torc.Commands.Migration;
using Torc.Protocols.Resp;

namespace Torc.Services.Migration;

/// <summary>The phase of an import. The cluster stores these names, so they must not change.</summary>
internal enum ImportPhase
{
    /// <summary>The import is flushing or swapping databases. If it is killed now, it has to start over.</summary>
    Flushing,

    /// <summary>The import can resume from its checkpoints.</summary>
    Replaying,

    /// <summary>The import cannot resume, because keys may expire by themselves or its checkpoint was lost.</summary>
    Ended,
}

/// <summary>
/// An unfinished import, during which the expiry of the imported keys may still be suspended. It is recorded in the
/// system database, because a flush, SWAPDB or eviction can remove the <see cref="Checkpoint"/> keys.
/// </summary>
internal sealed record UnfinishedImport(ImportPhase Phase, string Source)
{
    /// <summary>
    /// Long file paths are truncated to fit in the record. A server address, which must match when an import resumes,
    /// always fits.
    /// </summary>
    private const int SourceLengthMax = 300;

    internal static UnfinishedImport? Read(ICommandChannel cluster)
    {
        using CommandBatch query = Query();
        return Of(cluster.CallOrThrow(query));
    }

    /// <summary>Throws if an import is or may be unfinished, unless the user has no permission to find out.</summary>
    internal static void RequireNone(ICommandChannel cluster)
    {
        using CommandBatch query = Query();
        RespValue[] replies = cluster.Call(query);
        if (Array.Find(replies, static reply => reply.IsError && !IsHarmless(reply.Text)) is { } error)
            throw new MigrationException($"cannot check for an unfinished import: {error.Text}");
        if (Of(replies) is { } open)
        {
            throw new MigrationException($"the import from {open.Source} has not finished. Let it finish, or end it "
                + "with 'torc import --finish'");
        }
    }

    internal static void Record(ICommandChannel cluster, ImportPhase phase, string source) =>
        cluster.CallOrThrow(0, "TORC.IMPORT", "SET", $"{phase} {source[..Math.Min(source.Length, SourceLengthMax)]}");

    internal static void Clear(ICommandChannel cluster) => cluster.CallOrThrow(0, "TORC.IMPORT", "SET", "");

    /// <summary>
    /// Whether an error can be ignored: a missing permission, a key that is not a checkpoint, or a cluster that is too
    /// old to record imports.
    /// </summary>
    private static bool IsHarmless(string error) => error.Split(' ')
        is ["NOPERM" or "NOAUTH" or "WRONGTYPE", ..]
        or ["ERR", "unknown", "command", ..]
        or ["ERR", _, "requires", "cluster", "level", ..];

    private static CommandBatch Query() => CommandBatch.InDatabase(0).Add("TORC.IMPORT", "GET").Add("GET", Checkpoint.KeyOf(0));

    private static UnfinishedImport? Of(RespValue[] replies)
    {
        Checkpoint? checkpoint = replies[2].IsError ? null : Checkpoint.Parse(replies[2].Text);
        if (!replies[1].IsError && replies[1].Text.Split(' ', 2) is [var name, var source]
            && Enum.TryParse(name, out ImportPhase phase))
            return new(phase == ImportPhase.Replaying && checkpoint is null ? ImportPhase.Ended : phase, source);
        // A restored backup has the checkpoint and the suspended expiry times, but not the system record.
        return checkpoint is null ? null : new(ImportPhase.Ended, checkpoint.Source);
    }
}
