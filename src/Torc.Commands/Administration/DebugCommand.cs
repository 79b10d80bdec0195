using Torc.Commands.Keys;
using Torc.Commands.Types;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// The DEBUG subcommands that client library tests need and that Torc can answer truthfully. They are refused unless
/// the <c>enable-debug-command</c> setting allows them.
/// </summary>
internal static class DebugCommand
{
    private const long SleepSecondsMax = 3_600;
    private const int LruClockBits = 24;

    private static readonly string[] Help =
    [
        "ERROR <string>", "    Reply with <string> as an error.",
        "OBJECT <key>", "    Describe the value of <key> in the format that Redis uses.",
        "PROTOCOL <type>", "    Send a sample reply, for testing clients. Choose <type> from string, verbatim,",
        "    integer, bignum, double, true, false, null, array, map, set,",
        "    attrib and push.",
        "SET-ACTIVE-EXPIRE <0|1>", "    Turn this node's background deletion of expired keys off (0) or on (1).",
        "SLEEP <seconds>", "    Pause all clients of this node, including this one, for <seconds>.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "debug", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Administration, Group = "server", Since = "1.0.0",
            Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale, Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands for testing and debugging.",
            Subcommands =
            [
                Make("error", OnError, "message", "Replies with the given text as an error."),
                Make("object", null, "key",
                    "Describes a value in the format that Redis uses, including its encoding, length and idle "
                        + "time.") with
                {
                    Kind = CommandKind.Read,
                    OnRead = OnObject,
                    Keys = new KeyPositions(2, 2, 1),
                    KeySpecFlags = ["RO"],
                    Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoTouch,
                },
                Make("protocol", DebugProtocol.OnProtocol, "type",
                    "Sends a sample reply of the given RESP type, for testing clients."),
                Make("set-active-expire", OnActiveExpire, "0 | 1",
                    "Turns this node's background deletion of expired keys on or off. Clients never see expired keys "
                        + "either way."),
                Make("sleep", static (in context) => context.Reply.Ok(), "seconds",
                    "Pauses all clients of this node for the given time, and then replies. The node's other work "
                        + "continues.") with
                {
                    Check = static (request, reply) => IsAllowed(request, reply) && TrySleep(request, reply),
                    Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.NoMulti,
                },
                HelpCommand.Make("debug", "1.0.0", CategoryNames.Administration, Help, "server") with { Check = IsAllowed },
            ],
        },
    ];

    private static CommandSpec Make(string name, SessionHandler? handler, string syntax, string summary) => new()
    {
        Name = "debug|" + name,
        Arity = 3,
        Kind = CommandKind.Session,
        OnSession = handler,
        Check = IsAllowed,
        Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale,
        Categories = CategoryNames.Administration,
        Group = "server",
        Syntax = syntax,
        Summary = summary,
    };

    private static bool IsAllowed(Request request, ByteWriter reply)
    {
        DebugAccess access = request.Session?.Node.Options.DebugAccess ?? DebugAccess.No;
        if (access == DebugAccess.Yes || (access == DebugAccess.Local && IsLocalAddress(request.Session!.Address)))
            return true;
        reply.Error(
            "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you can run it from a local connection, otherwise you need to set this option in the configuration file, and then restart the server."u8);
        return false;
    }

    private static bool IsLocalAddress(string address) =>
        address.StartsWith('/') // a Unix socket
        || address.StartsWith("127.", StringComparison.Ordinal)
        || address.StartsWith("[::1]", StringComparison.Ordinal)
        || address.StartsWith("[::ffff:127.", StringComparison.Ordinal);

    /// <summary>
    /// Pauses all clients while DEBUG SLEEP is being validated, so that the pause also delays the command itself.
    /// </summary>
    private static bool TrySleep(Request request, ByteWriter reply)
    {
        Session session = request.Session!;
        if (session.MultiQueue is not null)
            return true; // MULTI rejects the command later
        if (!ArgumentText.TryDouble(request.Arguments[2], out double seconds) || seconds is < 0 or > SleepSecondsMax)
            reply.Error(CommandErrors.NotFloat);
        else if (session.Node.Pause.IsWritesOnly)
            reply.Error("ERR DEBUG SLEEP cannot run during a CLIENT PAUSE of writes; wait for the pause to end, or "u8
                + "send CLIENT UNPAUSE"u8);
        else
            session.Node.Pause.Begin(session.Now.MonotonicMicros + (long)(seconds * 1_000 * Instant.MicrosPerMs), pausesAll: true);
        return reply.Length == 0;
    }

    private static void OnError(in SessionContext context) => context.Reply.Error(context.Arguments[2]);

    private static void OnActiveExpire(in SessionContext context)
    {
        context.Session.Node.DeletesExpired = !context.Arguments[2].Is("0"u8);
        context.Reply.Ok();
    }

    private static void OnObject(in ReadContext context)
    {
        if (!context.IsLive)
        {
            context.Reply.Error(CommandErrors.NoSuchKey);
            return;
        }
        long idle = ObjectCommand.IdleSeconds(context), clock = (context.Now.WallMs / 1_000 - idle) & ((1 << LruClockBits) - 1);
        string encoding = DataTypes.Of(context.Row.Kind).EncodingOf(context.Row, context.Now.EarliestMs).Text();
        context.Reply.SimpleString($"Value at:0x{context.Request.KeyHash:x} refcount:1 encoding:{encoding} "
            + $"serializedlength:{FullValueLimit.BytesOf(context.Row)} lru:{clock} lru_seconds_idle:{idle} "
            + $"torc_form:{FormOf(context.Row)}");
    }

    /// <summary>How the replica that answers stores the value (docs/internals/large-collections.md).</summary>
    private static string FormOf(in RowView row) => row.Large switch
    {
        null => "packed",
        { Manifest: null } => "pages",
        { Manifest.Trees: null } => "chunks",
        _ => "paged",
    };
}
