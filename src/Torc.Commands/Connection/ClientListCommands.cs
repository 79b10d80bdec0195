using System.Text;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>CLIENT LIST, INFO and KILL, which cover only this node's connections.</summary>
internal static class ClientListCommands
{
    private const CommandFlags CommonFlags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "client|list", Arity = -2, Kind = CommandKind.Session, OnSession = OnList, Flags = CommonFlags | CommandFlags.Admin,
            Tips = CommandTips.Nondeterministic,
            Categories = CategoryNames.ConnectionAdmin, Group = "connection", Since = "2.4.0",
            Complexity = "O(N) for N connections",
            Syntax = ClientFilter.Syntax,
            Summary = "Describes this node's client connections, one per line. The prefix NOT- inverts any filter "
                + "except MAXAGE, IDLE and SKIPME.",
        },
        new()
        {
            Name = "client|info", Arity = 2, Kind = CommandKind.Session, OnSession = OnInfo, Flags = CommonFlags,
            Tips = CommandTips.Nondeterministic,
            Categories = CategoryNames.ConnectionSlow, Group = "connection", Since = "6.2.0",
            Summary = "Describes this connection in the format of CLIENT LIST.",
        },
        new()
        {
            Name = "client|kill", Arity = -3, Kind = CommandKind.Session, OnSession = OnKill, Flags = CommonFlags | CommandFlags.Admin,
            Categories = CategoryNames.ConnectionAdmin, Group = "connection", Since = "2.4.0",
            Complexity = "O(N) for N connections",
            Syntax = "ip:port | " + ClientFilter.Syntax,
            Summary = "Disconnects this node's clients that match an address or the filters of CLIENT LIST.",
        },
    ];

    private static string Describe(ClientDescription client, in SessionContext context)
    {
        // The running command counts toward the caller's memory. Redis includes it in both argv-mem and qbuf.
        bool isSelf = client.Id == context.Session.Id;
        long argumentBytes = client.ArgumentBytes + (isSelf ? context.Arguments.ArgumentBytes : 0);
        bool isInQueryBuffer = isSelf && context.Request.Dialect.QueryBufferIncludesCommand;
        long queryBytes = client.QueryBytes + (isInQueryBuffer ? LengthOf(context.Arguments) : 0);
        return ClientLine.Of(client, argumentBytes, queryBytes, context.Request.Dialect) + "\n";
    }

    /// <summary>
    /// Returns the command's size in RESP, which is the size received unless it was an inline command.
    /// </summary>
    private static int LengthOf(CommandBuffer command)
    {
        using var sent = new ByteWriter();
        sent.Command(command);
        return sent.Length;
    }

    private static void OnInfo(in SessionContext context)
    {
        ClientDescription? self = context.Host.Describe(context.Session.Id);
        context.Reply.VerbatimString(self is null ? "" : Describe(self, context), context.Request.Protocol);
    }

    private static void OnList(in SessionContext context)
    {
        if (ClientFilter.Parse(context, isForKill: false) is not { } filter)
            return;
        var text = new StringBuilder();
        foreach (ClientDescription client in context.Host.Clients.Where(filter.Matches))
            text.Append(Describe(client, context));
        context.Reply.VerbatimString(text.ToString(), context.Request.Protocol);
    }

    private static void OnKill(in SessionContext context)
    {
        if (context.Arguments.Count == 3)
        {
            string address = context.Arguments[2].Text();
            if (Kill(context, client => client.Address == address) > 0)
                context.Reply.Ok();
            else
                context.Reply.Error("ERR No such client"u8);
        }
        else if (ClientFilter.Parse(context, isForKill: true) is { } filter)
        {
            context.Reply.Integer(Kill(context, filter.Matches));
        }
    }

    private static int Kill(in SessionContext context, Func<ClientDescription, bool> matches)
    {
        int killed = 0;
        foreach (ClientDescription client in context.Host.Clients.Where(matches))
        {
            killed++;
            if (client.Id == context.Session.Id)
                context.Session.CloseAfterOutput = true; // the caller still gets its reply
            else
                context.Host.Kill(client.Id);
        }
        return killed;
    }
}
