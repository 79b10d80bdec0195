using Torc.Commands.Administration;
using Torc.Commands.Sentinel;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Connection;

/// <summary>AUTH and HELLO.</summary>
internal static class AuthenticationCommands
{
    private static ReadOnlySpan<byte> DefaultUser => "default"u8;

    private static ReadOnlySpan<byte> WrongPassword => "WRONGPASS invalid username-password pair or user is disabled."u8;

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "auth", Arity = -2, Kind = CommandKind.Session, OnSession = OnAuth, IsSecret = static (_, index) => index > 0,
            Flags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast | CommandFlags.NoAuth | CommandFlags.AllowBusy,
            Categories = CategoryNames.Connection, Group = "connection", Since = "1.0.0", Syntax = "[username] password",
            Summary = "Logs in as the given user, or as the default user.",
        },
        new()
        {
            Name = "hello", Arity = -1, Kind = CommandKind.Session, OnSession = OnHello, IsSecret = IsCredential,
            Flags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale | CommandFlags.Fast | CommandFlags.NoAuth | CommandFlags.AllowBusy,
            Categories = CategoryNames.Connection, Group = "connection", Since = "6.0.0",
            Syntax = "[protover [AUTH username password] [SETNAME clientname]]",
            Summary = "Chooses the RESP version and describes the server. It can also log in and name the connection.",
        },
    ];

    /// <summary>
    /// Whether an argument of HELLO must be redacted in logs: the two arguments after AUTH, and any unexpected
    /// argument, which may be a misplaced password.
    /// </summary>
    private static bool IsCredential(CommandBuffer arguments, int index)
    {
        if (index == 0 || (index == 1 && arguments[1].Length == 1))
            return false;
        bool followsAuth = arguments[index - 1].Is("AUTH"u8) || (index > 2 && arguments[index - 2].Is("AUTH"u8));
        return followsAuth || !(arguments[index].Is("AUTH"u8) || arguments[index].Is("SETNAME"u8) || arguments[index - 1].Is("SETNAME"u8));
    }

    private static void OnAuth(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        if (arguments.Count > 3)
        {
            context.Reply.Error(CommandErrors.Syntax);
            return;
        }
        if (arguments.Count == 2 && context.Session.Node.Access.Users.Table.Default.NeedsNoPassword)
        {
            context.Reply.Error(
                "ERR AUTH <password> called without any password configured for the default user. Are you sure your configuration is correct?"u8);
            return;
        }
        ReadOnlySpan<byte> user = arguments.Count == 3 ? arguments[1] : DefaultUser;
        if (context.Session.Login.TryLogIn(context.Request, user, arguments[arguments.Count - 1]))
            context.Reply.Ok();
        else
            context.Reply.Error(WrongPassword);
    }

    private ref struct HelloOptions
    {
        public bool HasLogin;
        public ReadOnlySpan<byte> User;
        public ReadOnlySpan<byte> Password;
        public bool HasName;
        public ReadOnlySpan<byte> Name;
    }

    private static void OnHello(in SessionContext context)
    {
        CommandBuffer arguments = context.Arguments;
        RespProtocol protocol = context.Session.Protocol;
        if (arguments.Count > 1 && !TryProtocol(context, arguments[1], out protocol))
            return;
        if (!TryOptions(arguments, out HelloOptions options, out int errorIndex))
        {
            context.Reply.Error($"ERR Syntax error in HELLO option '{arguments[errorIndex].Text()}'");
            return;
        }
        if (options.HasLogin && !context.Session.Login.TryLogIn(context.Request, options.User, options.Password))
        {
            context.Reply.Error(WrongPassword);
            return;
        }
        bool requiresLogin = SentinelClient.Of(context.Session)?.Service.RequiresLogin ?? true;
        if (requiresLogin && !context.Session.Login.IsAuthenticated)
        {
            context.Reply.Error(
                "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO <proto> AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"u8);
            return;
        }
        if (options.HasName && !ClientNames.TrySet(context, options.Name))
            return;
        context.Session.Protocol = protocol;
        WriteGreeting(context, protocol);
    }

    private static bool TryProtocol(in SessionContext context, ReadOnlySpan<byte> argument, out RespProtocol protocol)
    {
        protocol = default;
        if (!ArgumentText.TryInteger(argument, out long number))
        {
            context.Reply.Error("ERR Protocol version is not an integer or out of range"u8);
            return false;
        }
        protocol = number == 3 ? RespProtocol.Resp3 : RespProtocol.Resp2;
        if (number is 2 or 3)
            return true;
        context.Reply.Error("NOPROTO unsupported protocol version"u8);
        return false;
    }

    private static bool TryOptions(CommandBuffer arguments, out HelloOptions options, out int errorIndex)
    {
        options = default;
        for (errorIndex = 2; errorIndex < arguments.Count; errorIndex++)
        {
            ReadOnlySpan<byte> option = arguments[errorIndex];
            if (option.Is("AUTH"u8) && errorIndex + 2 < arguments.Count)
            {
                options.HasLogin = true;
                options.User = arguments[++errorIndex];
                options.Password = arguments[++errorIndex];
            }
            else if (option.Is("SETNAME"u8) && errorIndex + 1 < arguments.Count)
            {
                options.HasName = true;
                options.Name = arguments[++errorIndex];
            }
            else
            {
                return false;
            }
        }
        return true;
    }

    private static void WriteGreeting(in SessionContext context, RespProtocol protocol)
    {
        ByteWriter reply = context.Reply;
        Session session = context.Session;
        bool hasRole = SentinelClient.Of(session) is null;
        string zone = session.Node.Options.AvailabilityZone;
        reply.MapHeader((hasRole ? 7 : 6) + (zone.Length > 0 ? 1 : 0), protocol);
        reply.Bulk("server"u8);
        reply.Bulk("redis"u8);
        reply.Bulk("version"u8);
        reply.Bulk(RedisVersion.Of(session.Node).Text);
        reply.Bulk("proto"u8);
        reply.Integer(protocol == RespProtocol.Resp3 ? 3 : 2);
        reply.Bulk("id"u8);
        reply.Integer(session.Id);
        reply.Bulk("mode"u8);
        reply.Bulk(RedisVersion.ModeOf(session));
        if (hasRole)
        {
            reply.Bulk("role"u8);
            reply.Bulk(ReplicaRole.AppliesTo(session) ? "replica"u8 : "master"u8);
        }
        reply.Bulk("modules"u8);
        Modules.Write(session, reply, protocol);
        if (zone.Length > 0)
        {
            reply.Bulk("availability_zone"u8);
            reply.Bulk(zone);
        }
    }
}
