using Torc.Commands.Sentinel;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>PING and the other commands that affect only their own connection.</summary>
internal static class ConnectionCommands
{
    private const CommandFlags CommonFlags = CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast;
    private const CommandFlags BeforeLogin = CommandFlags.NoScript | CommandFlags.NoAuth | CommandFlags.AllowBusy;

    public static IEnumerable<CommandSpec> Specs =>
    [
        Command("ping", -1, "1.0.0", OnPing, CommandFlags.Fast | CommandFlags.WhileSubscribed, "[message]",
            "Replies with PONG, or with the given message, so that you can test the connection.")
            with { Traits = CommandTraits.Stateless },
        Command("echo", 2, "1.0.0", OnEcho, CommonFlags, "message", "Sends the message back unchanged.")
            with { Traits = CommandTraits.Stateless },
        Command("select", 2, "1.0.0", OnSelect, CommonFlags, "index",
            "Switches this connection to a database from 0 to 15. The port for cluster clients allows only database 0.")
            with { Traits = CommandTraits.SelectsDatabase, Databases = DatabaseNeeds.InArguments(1, 1) },
        Command("quit", -1, "1.0.0", OnQuit, CommonFlags | BeforeLogin | CommandFlags.WhileSubscribed, "",
            "Replies with OK and then disconnects.")
            with { Traits = CommandTraits.NotQueued },
        Command("reset", 1, "6.2.0", OnReset, CommonFlags | BeforeLogin | CommandFlags.WhileSubscribed, "",
            "Restores this connection's initial protocol, database, name, subscriptions, consistency levels and user.")
            with { Traits = CommandTraits.NotQueued },
        Command("readonly", 1, "3.0.0", OnReadMode, CommonFlags, "", "Accepted for Redis Cluster clients. Every replica "
            + "already serves reads, at the connection's consistency level."),
        Command("readwrite", 1, "3.0.0", OnReadMode, CommonFlags, "",
            "Accepted for Redis Cluster clients. Every node already accepts writes."),
        Command("asking", 1, "3.0.0", OnOk, CommandFlags.Fast, "",
            "Accepted for Redis Cluster clients. Torc never sends an ASK redirection."),
    ];

    private static CommandSpec Command(string name, int arity, string since, SessionHandler handler, CommandFlags flags, string syntax, string summary) => new()
    {
        Name = name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = flags,
        Tips = name == "ping" ? CommandTips.AllShardsSucceed : [],
        Categories = CategoryNames.Connection,
        Group = name is "readonly" or "readwrite" or "asking" ? "cluster" : "connection",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnPing(in SessionContext context)
    {
        if (context.Arguments.Count > 2)
            context.Reply.Error(CommandErrors.WrongArgumentCount(context.Request.Spec));
        else if (context.Session.Protocol == RespProtocol.Resp2 && IsSubscribed(context.Session))
            AnswerSubscriber(context);
        else if (context.Arguments.Count == 2)
            context.Reply.Bulk(context.Arguments[1]);
        else
            context.Reply.SimpleString("PONG"u8);
    }

    private static bool IsSubscribed(Session session) =>
        session.Broker.Subscriber is { SubscriptionCount: > 0 } || SentinelClient.Of(session) is { IsSubscribed: true };

    /// <summary>
    /// Answers PING with an array, because a subscribed RESP2 client expects every reply in the format of a message.
    /// </summary>
    private static void AnswerSubscriber(in SessionContext context)
    {
        context.Reply.ArrayHeader(2);
        context.Reply.Bulk("pong"u8);
        context.Reply.Bulk(context.Arguments.Count == 2 ? context.Arguments[1] : default);
    }

    private static void OnEcho(in SessionContext context) => context.Reply.Bulk(context.Arguments[1]);

    private static void OnSelect(in SessionContext context)
    {
        if (!ArgumentText.TryKeyspace(context.Arguments[1], out byte keyspace, out ReadOnlySpan<byte> error))
        {
            context.Reply.Error(error);
        }
        else if (keyspace != 0 && context.Session.IsClusterClient)
        {
            context.Reply.Error("ERR SELECT is not allowed in cluster mode"u8);
        }
        else
        {
            context.Session.Keyspace = keyspace;
            context.Reply.Ok();
        }
    }

    private static void OnQuit(in SessionContext context)
    {
        context.Reply.Ok();
        context.Session.Broker.Leave(); // unsubscribe now, because the client may keep its socket open
        context.Session.CloseAfterOutput = true;
    }

    private static void OnReset(in SessionContext context)
    {
        Session session = context.Session;
        session.Broker.Leave();
        session.Protocol = RespProtocol.Resp2;
        session.Keyspace = 0;
        session.Name = "";
        session.ReplyMode = ReplyMode.On;
        session.ReadLevel = null;
        session.WriteLevel = null;
        session.PipelineOrder = null;
        session.NoEvict = false;
        session.NoTouch = false;
        session.IsReadOnly = false;
        session.EndTransaction();
        session.Login.Reset();
        context.Reply.SimpleString("RESET"u8);
    }

    private static void OnReadMode(in SessionContext context)
    {
        context.Session.IsReadOnly = context.Arguments[0].Is("READONLY"u8);
        context.Reply.Ok();
    }

    private static void OnOk(in SessionContext context) => context.Reply.Ok();
}
