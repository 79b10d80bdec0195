using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>SHUTDOWN: stops this node as a termination signal does. The connection closes without a reply.</summary>
internal static class ShutdownCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "shutdown",
            Arity = -1,
            Kind = CommandKind.Session,
            OnSession = OnShutdown,
            Categories = CategoryNames.Administration,
            Group = "server",
            Since = "1.0.0",
            Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.NoMulti | CommandFlags.AllowBusy,
            Syntax = "[NOSAVE | SAVE] [NOW] [FORCE] [ABORT]",
            Summary = "Stops this node gracefully, like a termination signal: it first answers the commands that it "
                + "has received. Other nodes keep running. The options have no effect, because every write is already "
                + "logged, and a shutdown cannot be aborted.",
        },
    ];

    private static void OnShutdown(in SessionContext context)
    {
        int save = 0, now = 0, force = 0, abort = 0;
        for (int i = 1; i < context.Arguments.Count; i++)
        {
            ReadOnlySpan<byte> option = context.Arguments[i];
            save += option.Is("SAVE"u8) || option.Is("NOSAVE"u8) ? 1 : 0;
            now += option.Is("NOW"u8) ? 1 : 0;
            force += option.Is("FORCE"u8) ? 1 : 0;
            abort += option.Is("ABORT"u8) ? 1 : 0;
        }
        bool isKnown = save + now + force + abort == context.Arguments.Count - 1 && save <= 1 && (abort == 0 || context.Arguments.Count == 2);
        if (!isKnown)
            context.Reply.Error(CommandErrors.Syntax);
        else if (abort > 0)
            context.Reply.Error("ERR No shutdown in progress."u8);
        else
            context.Host.Stop($"SHUTDOWN from {context.Session.Address}");
    }
}
