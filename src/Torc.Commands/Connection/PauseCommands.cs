using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>CLIENT PAUSE and UNPAUSE: see <see cref="ClientPause"/>.</summary>
internal static class PauseCommands
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("pause", -3, "3.0.0", OnPause, "timeout [WRITE | ALL]",
            "Delays all commands of this node's clients, or only those that may write, for the given milliseconds. "
                + "Keys still expire during the pause, and other nodes are not affected."),
        Make("unpause", 2, "6.2.0", static (in context) =>
        {
            context.Session.Node.Pause.End();
            context.Reply.Ok();
        }, "", "Ends a pause of writes early. During a pause of all commands, this command is delayed too."),
    ];

    private static CommandSpec Make(string name, int arity, string since, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "client|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale,
        Categories = CategoryNames.ConnectionAdmin,
        Group = "connection",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnPause(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        bool isWritesOnly = arguments.Count == 4 && arguments[3].Is("WRITE"u8);
        if (arguments.Count > 4)
        {
            context.Reply.Error(CommandErrors.WrongArgumentCount(context.Request.Spec));
        }
        else if (arguments.Count == 4 && !isWritesOnly && !arguments[3].Is("ALL"u8))
        {
            context.Reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL"u8);
        }
        else if (!ArgumentText.TryInteger(arguments[2], out long ms) || ms > long.MaxValue / Instant.MicrosPerMs - context.Now.MonotonicMicros)
        {
            context.Reply.Error("ERR timeout is not an integer or out of range"u8);
        }
        else if (ms < 0)
        {
            context.Reply.Error("ERR timeout is negative"u8);
        }
        else
        {
            context.Session.Node.Pause.Begin(context.Now.MonotonicMicros + ms * Instant.MicrosPerMs, pausesAll: !isWritesOnly);
            context.Reply.Ok();
        }
    }
}
