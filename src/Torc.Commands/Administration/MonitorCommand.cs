using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>
/// MONITOR: subscribes the client to this node's commands, through the pub/sub broker's
/// <see cref="Torc.Node.Clients.PubSub.Monitors"/>.
/// </summary>
internal static class MonitorCommand
{
    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "monitor", Arity = 1, Kind = CommandKind.Broker, OnBroker = static (broker, request) => broker.Monitors.Add(request), Check = Check,
            Flags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale,
            Categories = CategoryNames.Administration,
            Group = "server",
            Since = "1.0.0",
            Summary = "Streams the commands that this node's clients send, leaving out passwords and administrative "
                + "commands. A monitor that falls behind is disconnected, like a slow subscriber.",
        },
    ];

    private static bool Check(Request request, ByteWriter reply)
    {
        if (request.Session?.MultiQueue is null)
            return true;
        reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client"u8);
        return false;
    }
}
