using System.Text;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>CONFIG: reads this node's settings, and changes those that do not require a restart.</summary>
internal static class ConfigCommand
{
    private const CommandFlags AdminFlags = CommandFlags.Admin | CommandFlags.NoScript | CommandFlags.Loading | CommandFlags.Stale;
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    private static readonly string[] ConfigHelp =
    [
        "GET <pattern>", "    Show this node's settings whose names match <pattern>.",
        "SET <directive> <value>", "    Change a setting on this node without a restart.",
        "RESETSTAT", "    Zero this node's INFO counters.",
        "REWRITE", "    Save the changes made by CONFIG SET to this node's settings file.",
    ];

    private static readonly string[] SecretNameFragments = ["pas", "secret", "auth", "encryption", "autoscale-command", "access-key", "otlp-headers"];

    public static IEnumerable<CommandSpec> Specs =>
    [
        new()
        {
            Name = "config", Arity = -2, Kind = CommandKind.Session, Categories = CategoryNames.Slow, Group = "server",
            Since = "2.0.0", Syntax = "<subcommand> [argument ...]",
            Summary = "Groups the subcommands that read and change this node's settings.",
            Subcommands =
            [
                Config("get", -3, OnGet, "parameter [parameter ...]",
                    "Returns this node's settings whose names match the patterns, with the values that are in effect."),
                Config("set", -4, OnSet, "parameter value [parameter value ...]",
                    "Changes settings on this node without a restart. If any value is rejected, no setting changes."),
                Config("resetstat", 2, OnResetStatistics, "", "Zeroes this node's INFO counters."),
                Config("rewrite", 2, OnRewrite, "",
                    "Saves the changes made by CONFIG SET to this node's settings file.", "2.8.0"),
                HelpCommand.Make("config", "5.0.0", CategoryNames.Slow, ConfigHelp, "server"),
            ],
        },
    ];

    private static CommandSpec Config(string name, int arity, SessionHandler handler, string syntax, string summary, string since = "2.0.0") => new()
    {
        Name = "config|" + name,
        Arity = arity,
        Kind = CommandKind.Session,
        OnSession = handler,
        Flags = AdminFlags,
        IsSecret = name == "set" ? IsSecret : null,
        Tips = name == "set" ? CommandTips.AllNodesSucceed : [],
        Categories = CategoryNames.Administration,
        Group = "server",
        Since = since,
        Syntax = syntax,
        Summary = summary,
    };

    /// <summary>
    /// Whether an argument must be redacted in logs: it either follows the name of a secret setting, even a mistyped or
    /// misplaced name, or contains both such a name and its value.
    /// </summary>
    private static bool IsSecret(CommandBuffer arguments, int index) =>
        (index > 2 && NamesSecret(arguments[index - 1])) || (arguments[index].ContainsAny((byte)'=', (byte)' ') && NamesSecret(arguments[index]));

    private static bool NamesSecret(ReadOnlySpan<byte> argument) =>
        argument.Text() is var name
        && Array.Exists(SecretNameFragments, fragment => name.Contains(fragment, StringComparison.OrdinalIgnoreCase));

    private static void OnGet(in SessionContext context)
    {
        var matching = new SortedDictionary<string, string>(StringComparer.Ordinal);
        var patterns = new List<GlobPattern>();
        for (int i = 2; i < context.Arguments.Count; i++)
            patterns.Add(new GlobPattern(context.Arguments[i], ignoreCase: true));
        foreach ((string name, string value) in context.Host.Configuration)
        {
            byte[] nameBytes = Encoding.UTF8.GetBytes(name);
            if (patterns.Exists(pattern => pattern.Matches(nameBytes)))
                matching[name] = EffectiveValue(context, name, value);
        }
        // Remember that this client has been told that there are several databases.
        context.Session.KnowsOfMultipleDatabases |= matching.ContainsKey("databases") && !context.Session.IsClusterClient;
        context.Reply.MapHeader(matching.Count, context.Request.Protocol);
        foreach ((string name, string value) in matching)
        {
            context.Reply.Bulk(name);
            context.Reply.Bulk(value);
        }
    }

    private static string EffectiveValue(in SessionContext context, string name, string configured) => name switch
    {
        "databases" when context.Session.IsClusterClient => "1",
        "cluster-enabled" when !RedisVersion.IsClusterEnabled(context.Session) => "no",
        "notify-keyspace-events" => KeyEventLetters.Show(context.Session.Node.Broker.WantedEvents),
        _ => configured,
    };

    private static void OnSet(in SessionContext context)
    {
        if (context.Arguments.Count % 2 != 0)
        {
            context.Reply.Error(CommandErrors.Syntax);
            return;
        }
        var settings = new List<KeyValuePair<string, string>>();
        for (int i = 2; i < context.Arguments.Count; i += 2)
        {
            string name = context.Arguments[i].Text();
            if (!TryText(context.Arguments[i + 1], out string value))
            {
                context.Reply.Error($"ERR CONFIG SET failed (possibly related to argument '{name}') - the value is not UTF-8 text");
                return;
            }
            settings.Add(KeyValuePair.Create(name, value));
        }
        bool setsIgnoredPassword = context.Session.Node.Access.IsPasswordOverridden
            && settings.Exists(static setting => setting.Value.Length > 0
            && setting.Key.Equals("requirepass", StringComparison.OrdinalIgnoreCase));
        Answer(context, setsIgnoredPassword
            ? "CONFIG SET failed (possibly related to argument 'requirepass') - the default user's passwords are "
                + "managed by ACL rules; change them with ACL SETUSER default"
            : context.Host.Configure(settings));
        context.Session.Login.Refresh();
    }

    private static void OnRewrite(in SessionContext context) => Answer(context, context.Host.RewriteConfiguration());

    private static void Answer(in SessionContext context, string? problem)
    {
        if (problem is null)
            context.Reply.Ok();
        else
            context.Reply.Error("ERR " + problem);
    }

    /// <summary>Decodes UTF-8 strictly, because replacing invalid bytes would silently change a password.</summary>
    private static bool TryText(ReadOnlySpan<byte> bytes, out string text)
    {
        try
        {
            text = StrictUtf8.GetString(bytes);
            return true;
        }
        catch (DecoderFallbackException)
        {
            text = "";
            return false;
        }
    }

    private static void OnResetStatistics(in SessionContext context)
    {
        context.Session.Node.ResetStatistics();
        context.Host.ResetStatistics();
        context.Reply.Ok();
    }
}
