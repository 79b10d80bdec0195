using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Backups;

/// <summary>
/// Executes TORC.BACKUP. It needs access to the backup destination, so it runs outside the node. Thread-safe.
/// </summary>
public interface IBackupDispatcher
{
    /// <summary>Starts a call. It is always answered asynchronously, never from inside this method.</summary>
    void Begin(BackupCall call);
}

/// <summary>A pending TORC.BACKUP or SAVE command.</summary>
/// <param name="Session">The client's session. Only the thread that owns the session may use it.</param>
/// <param name="Arguments">The subcommand in lower case, then its arguments.</param>
public sealed record BackupCall(Session Session, string[] Arguments, RespProtocol Protocol)
{
    /// <summary>Takes the place of the subcommand for SAVE.</summary>
    public const string Save = "save";

    internal byte[]? Reply { get; private set; }

    /// <summary>Whether the client has stopped waiting for the reply.</summary>
    internal bool IsOver { get; set; }

    /// <summary>Stores the reply and unblocks the client. Must be called on the thread that owns the session.</summary>
    public void Answer(byte[] reply, Instant now)
    {
        Reply = reply;
        if (!IsOver)
            Session.Unblock(withError: false, now);
    }
}

/// <summary>
/// TORC.BACKUP (docs/operations/backup.md). No subcommand accepts a path or an address, because the backup destination
/// is a setting of each node.
/// </summary>
internal static class BackupCommands
{
    private const string Container = "torc.backup", Group = "server";

    private static readonly (string Name, int Arity, string Syntax, string Summary)[] Subcommands =
    [
        ("take", 2, "", "Starts a backup of the whole cluster and returns its ID."),
        ("list", -2, "[id]", "Lists the backups, oldest first, or describes one backup."),
        ("status", 2, "",
            "Reports the schedule, the last complete backup, the extent of this node's archive, and any problems."),
        ("moments", 2, "", "Lists the time ranges that each node's archive covers."),
        ("verify", 3, "id", "Starts reading a whole backup to check it. LIST shows the result."),
        ("remove", 3, "id", "Deletes a backup, except for the data that other backups still need."),
        ("schedule", 3, "<interval | OFF>", "Sets the interval between automatic backups, such as 6h."),
        ("keep", 3, "<duration | FOREVER>", "Sets how long backups and archived writes are retained, such as 7d."),
        ("archive", 3, "<ON | OFF>", "Turns the continuous archive, which point-in-time restore needs, on or off."),
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = Container, Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Administration, Group = Group,
            Syntax = "<subcommand> [argument ...]", Summary = "Groups the subcommands that take and manage backups.",
            Subcommands =
            [
                .. Subcommands.Select(static entry => new CommandSpec
                {
                    Name = $"{Container}|{entry.Name}", Arity = entry.Arity, Kind = CommandKind.Plan, MakePlan = () => new BackupPlan(entry.Name),
                    PreferredName = AliasOf(entry.Name) is { } alias ? $"{Container}|{alias}" : null,
                    Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti | CommandFlags.Stale,
                    Categories = CategoryNames.Administration, Group = Group, Syntax = entry.Syntax, Summary = entry.Summary,
                }),
                HelpCommand.Make(Container, "", CategoryNames.Administration,
                    [.. Subcommands.SelectMany(static entry => (string[])
                    [
                        $"{(AliasOf(entry.Name) ?? entry.Name).ToUpperInvariant()} {entry.Syntax}".TrimEnd(),
                        "    " + entry.Summary,
                    ])],
                    Group),
            ],
        },
    ];

    private static string? AliasOf(string subcommand) => subcommand == "moments" ? "archive-ranges" : null;

    internal class BackupPlan(string subcommand) : CommandPlan, IUnblockable
    {
        private const int ArgumentsMax = 3, ArgumentBytesMax = 64;

        private PlanContext _context = null!;
        private BackupCall? _call;

        public override bool IsAnsweredByHost => true;

        public override void Start(PlanContext context)
        {
            (_context, Session session, CommandBuffer arguments) = (context, context.Session, context.Arguments);
            if (session.Host.Backups is not { } dispatcher)
            {
                Refuse(session.Host.Storage.Mode == "memory"
                    ? "ERR this node keeps its data in memory only, but backups are made from the logs on disk; change "
                        + "the storage setting"
                    : "ERR this node has no backup destination; start every node with the backup-destination setting");
            }
            else if (arguments.Count > ArgumentsMax || arguments[^1].Length > ArgumentBytesMax)
            {
                Refuse("ERR syntax error");
            }
            else
            {
                _call = new BackupCall(
                    session,
                    arguments.Count == ArgumentsMax
                    ? [subcommand, System.Text.Encoding.UTF8.GetString(arguments[^1])]
                    : [subcommand],
                    context.Call.Protocol);
                dispatcher.Begin(_call);
            }
        }

        public void Unblock(bool withError)
        {
            _call!.IsOver = true;
            if (_call.Reply is not { } reply)
            {
                Refuse("UNBLOCKED client unblocked via CLIENT UNBLOCK");
                return;
            }
            _context.Reply.Write(reply);
            _context.Finish();
        }

        public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
            throw new InvariantException("a plan without requests got a reply");

        public override void OnClosed(PlanContext context) => _call?.IsOver = true;

        private void Refuse(string error)
        {
            _context.Reply.Error(error);
            _context.Finish();
        }
    }
}
