using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>CLIENT, except for KILL, LIST, PAUSE and the tracking subcommands.</summary>
internal static class ClientCommands
{
    private const CommandFlags CommonFlags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;

    private static readonly string[] Help =
    [
        "CACHING (YES|NO)", "    In OPTIN or OPTOUT mode, choose whether the next command's keys are tracked.",
        "CAPA <capability> [...]", "    Declare what this client supports. REDIRECT is the only known capability.",
        "GETNAME", "    Show the name that SETNAME gave this connection.",
        "GETREDIR", "    Show which client receives this connection's invalidation messages.",
        "ID", "    Show the number that identifies this connection on this node.",
        "INFO", "    Describe this connection in the format of LIST.",
        "KILL <ip:port>", "    Disconnect the client that has this address.",
        "KILL <option> <value> [<option> <value> [...]]",
        "    Disconnect this node's clients that match all of these filters:",
        "    * ID <client-id> [...], TYPE (NORMAL|MASTER|REPLICA|PUBSUB), USER <username>, NAME <name>",
        "    * ADDR <ip:port>, LADDR <ip:port>, IP <ip>, DB <index>, FLAGS <letters>, CAPA <letters>",
        "    * LIB-NAME <name>, LIB-VER <version>",
        "    * Any filter above with the prefix NOT-, which selects the other clients",
        "    * MAXAGE <seconds>, IDLE <seconds>: connected, or idle, for at least this long",
        "    * SKIPME (YES|NO)",
        "LIST [<option> <value> [...]]", "    Describe this node's clients that match all filters (see KILL).",
        "NO-EVICT (ON|OFF)", "    Accepted for compatibility. Torc never evicts clients.",
        "NO-TOUCH (ON|OFF)",
        "    When ON, this connection's reads do not reset the idle time of keys, but TOUCH still does.",
        "PAUSE <timeout> [WRITE|ALL]",
        "    Delay all commands, or only writes, on this node for <timeout> milliseconds.",
        "REPLY (ON|OFF|SKIP)", "    Turn replies on or off, or skip the reply to the next command.",
        "SETINFO <option> <value>", "    Record the client library's name (LIB-NAME) or version (LIB-VER).",
        "SETNAME <name>", "    Label this connection with a name that LIST shows.",
        "TRACKING (ON|OFF) [REDIRECT <id>] [BCAST] [PREFIX <prefix> [...]]", "         [OPTIN] [OPTOUT] [NOLOOP]",
        "    Turn invalidation messages for a client-side cache on or off.",
        "TRACKINGINFO", "    Show this connection's tracking mode, redirection and prefixes.",
        "UNBLOCK <clientid> [TIMEOUT|ERROR]", "    Wake a client that is waiting in a blocking command.",
        "UNPAUSE", "    End a PAUSE early.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "client", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "connection",
            Since = "2.4.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that inspect and manage this node's client connections.",
            Subcommands = KeepingCachingChoice(
            [
                .. ClientListCommands.Specs,
                .. PauseCommands.Specs,
                .. TrackingCommands.Specs,
                Make("id", 2, "5.0.0", OnId, "", "Returns the number that identifies this connection on this node."),
                Make("capa", -3, "8.0.0", OnCapabilities, "capability [capability ...]",
                    "Declares the client's capabilities, which CLIENT LIST shows. Torc never needs REDIRECT, because "
                    + "every node accepts writes."),
                Make("getname", 2, "2.6.9", OnGetName, "",
                    "Returns the label that CLIENT SETNAME gave this connection."),
                Make("setname", 3, "2.6.9", OnSetName, "connection-name",
                    "Labels this connection with a name that CLIENT LIST shows."),
                Make("setinfo", 4, "7.2.0", OnSetInfo, "LIB-NAME libname | LIB-VER libver",
                    "Records the name or version of the client library, which CLIENT LIST shows."),
                Make("reply", 3, "3.2.0", OnReply, "ON | OFF | SKIP",
                    "Turns this connection's replies on or off, or skips the reply to the next command.")
                    with { Traits = CommandTraits.SetsReplyMode },
                Make("no-evict", 3, "7.0.0", OnNoEvict, "ON | OFF",
                    "Accepted for compatibility. Torc never evicts clients."),
                Make("no-touch", 3, "7.2.0", OnNoTouch, "ON | OFF",
                    "When ON, this connection's reads do not reset the idle time of keys."),
                Make("unblock", -3, "5.0.0", OnUnblock, "client-id [TIMEOUT | ERROR]",
                    "Wakes a client of this node that is waiting in a blocking command."),
                HelpCommand.Make("client", "5.0.0", CategoryNames.ConnectionSlow, Help, "connection"),
            ]),
        },
    ];

    private static CommandSpec Make(string name, int arity, string since, SessionHandler handler, string syntax, string summary) => new()
    {
        Name = "client|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = name is "no-evict" or "unblock" ? CommonFlags | CommandFlags.Admin : CommonFlags,
        Categories = name is "no-evict" or "unblock" ? CategoryNames.ConnectionAdmin : CategoryNames.ConnectionSlow,
        Group = "connection",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    private static void OnId(in SessionContext context) => context.Reply.Integer(context.Session.Id);

    /// <summary>Ignores unknown capabilities, so that a newer client can declare them to any server.</summary>
    private static void OnCapabilities(in SessionContext context)
    {
        for (int i = 2; i < context.Arguments.Count; i++)
            context.Session.FollowsRedirects |= context.Arguments[i].Is("REDIRECT"u8);
        context.Reply.Ok();
    }

    private static void OnGetName(in SessionContext context)
    {
        if (context.Session.Name.Length == 0)
            context.Reply.Null(context.Request.Protocol);
        else
            context.Reply.Bulk(context.Session.Name);
    }

    private static void OnSetName(in SessionContext context)
    {
        if (ClientNames.TrySet(context, context.Arguments[2]))
            context.Reply.Ok();
    }

    private static void OnSetInfo(in SessionContext context)
    {
        ReadOnlySpan<byte> option = context.Arguments[2];
        ReadOnlySpan<byte> value = context.Arguments[3];
        bool isName = option.Is("LIB-NAME"u8);
        if (!isName && !option.Is("LIB-VER"u8))
        {
            context.Reply.Error($"ERR Unrecognized option '{option.Text()}'");
            return;
        }
        if (!ClientNames.IsPrintable(value) || value.Length > ClientNames.NameBytesMax)
        {
            context.Reply.Error($"ERR {(isName ? "lib-name" : "lib-ver")} cannot contain spaces, newlines or special characters.");
            return;
        }
        if (isName)
            context.Session.LibraryName = value.Text();
        else
            context.Session.LibraryVersion = value.Text();
        context.Reply.Ok();
    }

    private static void OnReply(in SessionContext context)
    {
        ReadOnlySpan<byte> mode = context.Arguments[2];
        if (mode.Is("ON"u8))
            context.Session.ReplyMode = ReplyMode.On;
        else if (mode.Is("OFF"u8))
            context.Session.ReplyMode = ReplyMode.Off;
        else if (!mode.Is("SKIP"u8))
            context.Reply.Error(CommandErrors.Syntax);
        else if (context.Session.ReplyMode == ReplyMode.On)
            context.Session.ReplyMode = ReplyMode.SkipNext;
        if (mode.Is("ON"u8))
            context.Reply.Ok();
    }

    private static void OnNoEvict(in SessionContext context)
    {
        if (TryOnOrOff(context, out bool on))
            context.Session.NoEvict = on;
    }

    private static void OnNoTouch(in SessionContext context)
    {
        if (TryOnOrOff(context, out bool on))
            context.Session.NoTouch = on;
    }

    private static bool TryOnOrOff(in SessionContext context, out bool on)
    {
        on = context.Arguments[2].Is("ON"u8);
        bool valid = on || context.Arguments[2].Is("OFF"u8);
        if (valid)
            context.Reply.Ok();
        else
            context.Reply.Error(CommandErrors.Syntax);
        return valid;
    }

    private static void OnUnblock(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count > 4)
            context.Reply.Error(CommandErrors.Syntax);
        else if (arguments.Count == 4 && !arguments[3].Is("TIMEOUT"u8) && !arguments[3].Is("ERROR"u8))
            context.Reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR"u8);
        else if (!ArgumentText.TryInteger(arguments[2], out long client))
            context.Reply.Error(CommandErrors.NotInteger);
        else
            context.Reply.Integer(context.Host.Unblock(client, withError: arguments.Count == 4 && arguments[3].Is("ERROR"u8)) ? 1 : 0);
    }

    /// <summary>Marks the subcommands so that they do not use up a preceding CLIENT CACHING YES or NO.</summary>
    private static CommandSpec[] KeepingCachingChoice(CommandSpec[] subcommands) =>
        [.. subcommands.Select(static spec => spec with { Traits = spec.Traits | CommandTraits.KeepsCachingChoice })];
}
