using Torc.Node;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Backups;

/// <summary>Runs BGSAVE outside the node. Thread-safe, and never blocks.</summary>
public interface ISaveRunner
{
    SaveStatus Status { get; }

    /// <summary>Asks for a backup that contains every write that has been acknowledged so far.</summary>
    void Start();
}

/// <summary>The cluster's backups, in the terms of LASTSAVE and INFO.</summary>
/// <param name="LastCompleteMs">When the last complete backup began, in Unix milliseconds, or 0.</param>
/// <param name="IsRunning">Whether a backup is in progress or waiting to start.</param>
/// <param name="HasFailed">Whether this node's last save failed, and no later backup is complete.</param>
/// <param name="Saves">The number of backups that saves on this node have completed.</param>
public readonly record struct SaveStatus(long LastCompleteMs, bool IsRunning, bool HasFailed, long Saves);

/// <summary>SAVE, BGSAVE and LASTSAVE, which take and report backups instead of RDB snapshots.</summary>
internal static class SaveCommands
{
    private const string Since = "1.0.0", Group = "server";

    private const string WithoutDestination =
        " Without a backup destination, it saves nothing, and the node's log and torc status warn of that.";

    private const string InMemoryError =
        "ERR this node keeps its data in memory only, so it cannot save; change the storage setting to keep data on "
        + "disk";

    private const CommandFlags Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoAsyncLoading;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "lastsave", Arity = 1, Kind = CommandKind.Session, Group = Group, Since = Since,
            OnSession = OnLastSave,
            Flags = CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast,
            Categories = ["admin", "fast", "dangerous"], Tips = CommandTips.Nondeterministic,
            Summary = "Returns the time at which the last complete backup began or, if there is none, at which this "
                + "node started. Without a backup destination, it returns the current time.",
        },
        new()
        {
            Name = "save", Arity = 1, Kind = CommandKind.Plan, MakePlan = static () => new SavePlan(),
            Flags = Flags | CommandFlags.NoMulti, Categories = CategoryNames.Administration, Group = Group,
            Since = Since,
            Summary = "Takes a backup of the whole cluster, and replies when it is complete. Other clients do not "
                + "wait." + WithoutDestination,
        },
        new()
        {
            Name = "bgsave", Arity = -1, Kind = CommandKind.Session, OnSession = OnBackgroundSave, Flags = Flags,
            Categories = CategoryNames.Administration, Group = Group, Since = Since, Syntax = "[SCHEDULE]",
            Summary = "Starts a backup of the whole cluster, after the one that is in progress, if any."
                + WithoutDestination,
        },
    ];

    public static long LastSaveSeconds(INodeHost host) => host.Saves?.Status.LastCompleteMs is > 0 and long ms
        ? ms / 1_000
        : host.Process.StartedUnixSeconds;

    /// <summary>Writes an error and returns false if the node has no log.</summary>
    public static bool CheckStorage(INodeHost host, ByteWriter reply)
    {
        bool isInMemory = host.Storage.Mode == "memory";
        if (isInMemory)
            reply.Error(InMemoryError);
        return !isInMemory;
    }

    /// <summary>Without a destination the time must advance, or a script that waits for it would never end.</summary>
    private static void OnLastSave(in SessionContext context) => context.Reply.Integer(
        context.Host.Backups is null ? context.Now.WallMs / 1_000 : LastSaveSeconds(context.Host));

    private static void OnBackgroundSave(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count > 2 || (arguments.Count == 2 && !arguments[1].Is("SCHEDULE"u8)))
        {
            context.Reply.Error(CommandErrors.Syntax);
        }
        else if (CheckStorage(context.Host, context.Reply))
        {
            context.Host.Saves?.Start();
            context.Reply.SimpleString("Background saving started"u8);
        }
    }

    private sealed class SavePlan() : BackupCommands.BackupPlan(BackupCall.Save)
    {
        public override void Start(PlanContext context)
        {
            INodeHost host = context.Session.Host;
            if (host.Backups is not null)
            {
                base.Start(context);
                return;
            }
            if (CheckStorage(host, context.Reply))
            {
                host.Saves?.Start(); // only warns
                context.Reply.Ok();
            }
            context.Finish();
        }
    }
}
