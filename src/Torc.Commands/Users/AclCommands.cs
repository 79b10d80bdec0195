using Torc.Core.Maps;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Users;

/// <summary>
/// ACL. Users are shared by the whole cluster, but the denial log and the ACL file belong to the receiving node.
/// </summary>
internal static class AclCommands
{
    public const string NoFile = "This Redis instance is not configured to use an ACL file. Users survive restarts "
        + "without one; to use a file, set aclfile.";

    private const CommandFlags BaseFlags = CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;
    private const string ClusterWideNote = " The change applies to the whole cluster. It needs a majority of the voters, and "
        + "returns after every running node has applied it. After a TIMEOUT, it may still take effect.";
    private const int PasswordBits = 256, PasswordBitsMax = 4_096, DefaultLogCount = 10;

    private static readonly string[] Help =
    [
        "CAT [<category>]", "    List the command categories, or the commands in <category>.",
        "DELUSER <username> [<username> ...]", "    Remove users from the cluster and disconnect their clients.",
        "DRYRUN <username> <command> [<arg> ...]", "    Check whether a user may run a command, without running it.",
        "GETUSER <username>", "    Show a user's rules.",
        "GENPASS [<bits>]", "    Create a random password of <bits> bits (256 by default).",
        "LIST", "    Show every user's rules, in aclfile syntax.",
        "LOAD", "    Replace all users of the cluster with those in this node's aclfile.",
        "LOG [<count> | RESET]", "    Show the requests that this node recently denied, or clear that list.",
        "SAVE", "    Write all users to this node's aclfile.",
        "SETUSER <username> [<rule> ...]", "    Add a user to the cluster, or apply rules to an existing user.",
        "USERS", "    Show the name of every user.",
        "WHOAMI", "    Show which user this connection is logged in as.",
    ];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "acl", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server", Since = "6.0.0",
            Complexity = "Varies by subcommand",
            Summary = "Groups the subcommands that manage users and their permissions.",
            Subcommands =
            [
                Unprivileged("cat", -2, OnCategories, "[category]",
                    "Names the command categories that rules can use, or the commands in one category."),
                Change("deluser", -3, static () => new DeleteUsers(), "username [username ...]",
                    "Removes users and disconnects their clients."),
                Admin("dryrun", -4, OnDryRun, "username command [arg [arg ...]]",
                    "Checks whether a user may run a command, without running it.") with { Since = "7.0.0", IsSecret = static (_, index) => index > 3 },
                Unprivileged("genpass", -2, OnMakePassword, "[bits]", "Creates a random password, of 256 bits by default."),
                Admin("getuser", 3, OnUser, "username", "Shows a user's flags, password hashes and permissions."),
                Admin("list", 2, static (in context) => WriteAll(context.Reply, [.. UsersOf(context).All.Select(static user => user.AclLine)]), "",
                    "Shows every user's rules, in aclfile syntax."),
                Change("load", 2, static () => new LoadUsers(), "",
                    "Replaces all users with those in this node's aclfile."),
                Admin("log", -2, OnLog, "[count | RESET]",
                    "Shows the requests that this node recently denied, or clears that list."),
                Admin("save", 2, OnSave, "", "Writes all users to this node's aclfile."),
                Change("setuser", -3, static () => new SetUser(), "username [rule [rule ...]]",
                    "Adds a user, or applies rules to an existing user.") with
                {
                    IsSecret = static (arguments, index) => index == 2
                        ? arguments[2].ContainsAny(" ><"u8)
                        : index > 2 && !RuleText.IsSafeToLog(AclStrings.Of(arguments[index])),
                },
                Admin("users", 2, static (in context) => WriteAll(context.Reply, [.. UsersOf(context).All.Select(static user => user.Name)]), "",
                    "Returns the name of every user."),
                Unprivileged("whoami", 2, static (in context) => Write(context.Reply, context.Session.Login.UserName), "",
                    "Reports which user this connection is logged in as."),
                HelpCommand.Make("acl", "6.0.0", CategoryNames.Slow, Help, "server"),
            ],
        },
    ];

    private static CommandSpec Unprivileged(string name, int arity, SessionHandler? handler, string syntax, string summary) => new()
    {
        Name = "acl|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = BaseFlags,
        Categories = CategoryNames.Slow,
        Group = "server",
        Since = "6.0.0",
        Syntax = syntax,
        Summary = summary,
    };

    private static CommandSpec Admin(string name, int arity, SessionHandler? handler, string syntax, string summary) =>
        Unprivileged(name, arity, handler, syntax, summary) with
        {
            Flags = BaseFlags | CommandFlags.Admin,
            Categories = CategoryNames.Administration,
            Complexity = "O(N) for N rules or entries"
        };

    private static CommandSpec Change(string name, int arity, Func<CommandPlan> plan, string syntax, string summary) =>
        Admin(name, arity, null, syntax, summary + ClusterWideNote) with { Kind = CommandKind.Plan, MakePlan = plan, MinClusterLevel = ClusterLevel.Users };

    private static UserTable UsersOf(in SessionContext context) => context.Session.Node.Access.Users.Table;

    /// <summary>Writes an error and returns false if the subcommand has more than one argument.</summary>
    private static bool CheckAtMostOneArgument(in SessionContext context)
    {
        if (context.Arguments.Count > 3)
            context.Reply.Error(CommandErrors.WrongSubcommand(context.Arguments));
        return context.Arguments.Count <= 3;
    }

    private static void OnCategories(in SessionContext context)
    {
        if (!CheckAtMostOneArgument(context))
            return;
        string? category = context.Arguments.Count == 3 ? context.Arguments[2].Text().ToLowerInvariant() : null;
        if (category is null)
            WriteAll(context.Reply, CommandRights.Categories);
        else if (CommandRights.Categories.Contains(category))
            WriteAll(context.Reply, [.. context.Table.Public.Where(spec => spec.Categories.Contains(category)).Select(static spec => spec.Name)]);
        else
            context.Reply.Error($"ERR Unknown category '{context.Arguments[2].Text()}'");
    }

    private static void OnMakePassword(in SessionContext context)
    {
        long bits = PasswordBits;
        if (!CheckAtMostOneArgument(context))
            return;
        if (context.Arguments.Count == 3 && !ArgumentText.TryInteger(context.Arguments[2], out bits))
            context.Reply.Error(CommandErrors.NotInteger);
        else if (bits is <= 0 or > PasswordBitsMax)
            context.Reply.Error($"ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to {PasswordBitsMax}");
        else
            context.Reply.Bulk(Convert.ToHexStringLower(context.Session.Node.Access.RandomBytes(((int)bits + 7) / 8))[..(((int)bits + 3) / 4)]);
    }

    private static void OnDryRun(in SessionContext context)
    {
        const int from = 3;
        CommandBuffer arguments = context.Arguments;
        CommandSpec? spec = context.Table.FindCalled(arguments, from);
        if (UsersOf(context).Find(AclStrings.Of(arguments[2])) is not { } user)
            context.Reply.Error($"ERR User '{arguments[2].Text()}' not found");
        else if (spec is null)
            context.Reply.Error($"ERR Command '{arguments[from].Text()}' not found");
        else if (!spec.AcceptsArgumentCount(arguments.Count - from))
            context.Reply.Error(CommandErrors.WrongArgumentCount(spec));
        else if (user.Authorize(spec, arguments, context.Request.Keyspace, from, context.Session.View.Map?.Feeds)
            is { IsNone: false } denial)
            Write(context.Reply, denial.Explain(user, spec, arguments));
        else
            context.Reply.Ok();
    }

    private static void OnUser(in SessionContext context)
    {
        (ByteWriter reply, RespProtocol protocol) = (context.Reply, context.Request.Protocol);
        if (UsersOf(context).Find(AclStrings.Of(context.Arguments[2])) is not { } user)
        {
            reply.Null(protocol);
            return;
        }
        // Some Redis clients find the fields by position, so Valkey's field is left out where it says nothing.
        bool showsDatabases = user.HasDatabaseRules || ReferenceEquals(context.Request.Dialect, Dialect.Valkey);
        int selectorFields = showsDatabases ? 4 : 3;
        reply.MapHeader(3 + selectorFields + user.Limits.NamesAndValues.Count(), protocol);
        reply.Bulk("flags"u8);
        string[] flags = [.. user.Flags];
        reply.SetHeader(flags.Length, protocol);
        Array.ForEach(flags, reply.Bulk);
        reply.Bulk("passwords"u8);
        WriteAll(reply, user.Hashes);
        Write(reply, user.Selectors[0], showsDatabases);
        reply.Bulk("selectors"u8);
        reply.ArrayHeader(user.Selectors.Count - 1);
        foreach (Selector selector in user.Selectors.Skip(1))
        {
            reply.MapHeader(selectorFields, protocol);
            Write(reply, selector, showsDatabases);
        }
        foreach ((string name, long value) in user.Limits.NamesAndValues)
        {
            reply.Bulk(name);
            reply.Integer(value);
        }
    }

    private static void OnLog(in SessionContext context)
    {
        DenialLog log = context.Session.Node.Access.Denials;
        long count = DefaultLogCount;
        if (!CheckAtMostOneArgument(context))
            return;
        if (context.Arguments.Count == 3 && context.Arguments[2].Is("RESET"u8))
        {
            log.Clear();
            context.Reply.Ok();
            return;
        }
        if (context.Arguments.Count == 3 && !ArgumentText.TryInteger(context.Arguments[2], out count))
        {
            context.Reply.Error(CommandErrors.NotInteger);
            return;
        }
        LoggedDenial[] entries = [.. log.Entries.Take((int)Math.Clamp(count, 0, int.MaxValue))];
        context.Reply.ArrayHeader(entries.Length);
        foreach (LoggedDenial entry in entries)
            Write(context.Reply, entry, context.Session.Now, context.Request.Protocol);
    }

    /// <summary>
    /// ACL SAVE. The file omits <c>requirepass</c>, which is a node setting. The command fails without writing the file
    /// if parsing it would not yield the same rules.
    /// </summary>
    private static void OnSave(in SessionContext context)
    {
        AccessControl access = context.Session.Node.Access;
        UserTable users = access.Users.WithoutRequirePass;
        byte[] text = RuleText.Write(users);
        bool roundTrips = RuleText.Read(text, "", context.Table, access.AllChannelsByDefault, out _)?.Users is { } read
            && read.All.SelectMany(static user => user.StoredRules).SequenceEqual(users.All.SelectMany(static user => user.StoredRules));
        string? problem = access.File is null ? NoFile
            : !roundTrips ? "some users cannot be written to an ACL file: a name is empty, a pattern in a selector has "
                + "quotes or ends with a parenthesis, or a first argument has a space. Find them with ACL LIST"
            : access.File.Write(text);
        if (problem is null)
            context.Reply.Ok();
        else
            context.Reply.Error($"ERR {problem}");
    }

    private static void Write(ByteWriter reply, LoggedDenial entry, Instant now, RespProtocol protocol)
    {
        reply.MapHeader(10, protocol);
        Write(reply, "count", entry.Count);
        Write(reply, "reason", entry.Reason);
        Write(reply, "context", entry.Origin);
        Write(reply, "object", entry.Subject);
        Write(reply, "username", entry.User);
        reply.Bulk("age-seconds"u8);
        reply.Double(Math.Max(now.WallMs - entry.LastWallMs, 0) / 1_000.0, protocol);
        reply.Bulk("client-info"u8);
        reply.Bulk(entry.Client);
        Write(reply, "entry-id", entry.Id);
        Write(reply, "timestamp-created", entry.FirstWallMs);
        Write(reply, "timestamp-last-updated", entry.LastWallMs);
    }

    private static void Write(ByteWriter reply, Selector selector, bool showsDatabases)
    {
        Write(reply, "commands", string.Join(' ', selector.Commands.Rules));
        Write(reply, "keys", string.Join(' ', selector.KeyRules));
        Write(reply, "channels", string.Join(' ', selector.ChannelRules));
        if (showsDatabases)
            Write(reply, "databases", selector.Databases == DatabaseRights.None ? "" : selector.Databases.Rule);
    }

    private static void Write(ByteWriter reply, string name, long number)
    {
        reply.Bulk(name);
        reply.Integer(number);
    }

    private static void Write(ByteWriter reply, string name, string text)
    {
        reply.Bulk(name);
        Write(reply, text);
    }

    private static void Write(ByteWriter reply, string text) => reply.Bulk(AclStrings.Bytes(text));

    private static void WriteAll(ByteWriter reply, IReadOnlyList<string> texts)
    {
        reply.ArrayHeader(texts.Count);
        foreach (string text in texts)
            Write(reply, text);
    }
}
