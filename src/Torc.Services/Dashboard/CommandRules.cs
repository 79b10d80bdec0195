using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using System.Text.RegularExpressions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Services.Dashboard;

/// <summary>What the dashboard must know about a command before it runs it.</summary>
/// <param name="Refusal">Why the command cannot work in the dashboard, or null.</param>
/// <param name="IsDestructive">The user must confirm the command.</param>
/// <param name="HasSecret">The command must stay out of the console's history.</param>
internal readonly record struct CommandReview(string? Refusal, bool IsDestructive, bool HasSecret);

/// <summary>
/// Identifies the commands that cannot work over a connection that lasts for one HTTP request, and those that need a
/// confirmation. These rules prevent mistakes; the user's ACL rules decide what the user may do.
/// </summary>
internal static partial class CommandRules
{
    /// <summary>Leaves a blocking command time to reply before the HTTP request times out.</summary>
    private const int WaitSecondsMax = 25;

    internal static readonly FrozenSet<string> Streaming = Names(
        "subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe monitor sync");

    internal static readonly FrozenSet<string> Stateful = Names(
        "multi exec discard watch unwatch reset quit readonly readwrite asking replconf torc.consistency script|debug "
        + "client|reply client|tracking client|caching client|setname client|setinfo client|capa client|no-evict "
        + "client|no-touch");

    /// <summary>
    /// The commands that need a confirmation. They include scripts, which can run any command, and absolute expiry
    /// times, which may be in the past.
    /// </summary>
    internal static readonly FrozenSet<string> Destructive = Names(
        "flushall flushdb swapdb del unlink delex delifeq getdel rename migrate hdel hgetdel lrem ltrim srem zrem "
        + "zremrangebylex zremrangebyrank zremrangebyscore xdel xdelex xackdel xtrim xgroup|destroy xgroup|delconsumer "
        + "json.del json.forget json.clear json.arrtrim ts.del ts.deleterule ft.drop ft.dropindex ft.del ft.aliasdel "
        + "ft.sugdel torc.mcdel eval evalsha fcall function|delete function|flush function|restore function|kill "
        + "cf.del tdigest.reset script|flush script|kill shutdown client|kill client|pause config|set config|resetstat "
        + "slowlog|reset commandlog|reset acl|setuser acl|deluser acl|load cluster|forget cluster|reset "
        + "torc.backup|remove torc.backup|keep torc.cluster|join torc.cluster|leave torc.cluster|remove "
        + "torc.cluster|replace torc.cluster|weight torc.cluster|copies torc.cluster|keyspace torc.cluster|cancel "
        + "torc.cluster|failover torc.cluster|failback torc.feed|drop "
        + "torc.cluster|rebalance torc.cluster|recover-voters expireat pexpireat hexpireat hpexpireat");

    internal static CommandReview Review(CommandTable commands, byte[][] words)
    {
        using var arguments = new CommandBuffer();
        foreach (byte[] word in words)
            arguments.Add(word);
        CommandSpec? container = commands.Find(words[0]);
        // enable-debug-command = local checks the client's address, and a user behind a proxy appears to be local.
        if (container?.Name == "debug")
            return new CommandReview("DEBUG is not available in the dashboard. Use torc cli.", false, false);
        if (commands.FindCalled(arguments, 0) is not { } spec)
        {
            bool mayHaveSecret = container?.Subcommands.Any(static command => command.IsSecret is not null) ?? false;
            return new CommandReview(null, false, mayHaveSecret);
        }
        bool hasSecret = spec.IsSecret is { } isSecret
            && Enumerable.Range(1, words.Length - 1).Any(index => isSecret(arguments, index));
        return new CommandReview(RefusalOf(spec, words), IsDestructive(commands, spec, words), hasSecret);
    }

    private static string? RefusalOf(CommandSpec spec, byte[][] words)
    {
        string name = spec.Name.Replace('|', ' ').ToUpperInvariant();
        if (spec.Name is "auth" or "hello")
            return $"{name} has no effect here. To change the user, log in at the top of the page.";
        if (spec.Name == "select")
            return "SELECT has no effect here. Choose the database from the menu, or switch to SQL to run a query.";
        if (Streaming.Contains(spec.Name))
            return $"{name} needs a connection that stays open, which the console does not have. Use torc cli.";
        if (Stateful.Contains(spec.Name))
            return $"{name} depends on connection state, but each command here gets a new connection. Use torc cli.";
        if (spec.Name == "torc.sql" && words.Length > 1 && SqlSessionStatement().IsMatch(Text(words[1])))
        {
            return "This statement depends on session state, but each statement here gets a new session and commits "
                + "by itself. Use torc sql.";
        }
        return WaitSeconds(spec, words) is 0 or > WaitSecondsMax
            ? $"{name} can wait for at most {WaitSecondsMax} seconds here, and a timeout of 0 means forever. "
                + "Give a shorter timeout, or use torc cli."
            : null;
    }

    /// <summary>
    /// Returns a blocking call's timeout. Returns null if the call does not block, or if the timeout is invalid, which
    /// the command itself reports.
    /// </summary>
    private static double? WaitSeconds(CommandSpec spec, byte[][] words) => spec.Name switch
    {
        "xread" => Number(words, After("BLOCK", words, from: 1)) / 1000,
        "xreadgroup" => Number(words, After("BLOCK", words, from: 4)) / 1000,
        "torc.watch" => Number(words, After("WAIT", words, from: 2)) is > 0 and var ms ? ms / 1000 : null,
        "blmpop" or "bzmpop" => Number(words, 1),
        "wait" or "waitaof" => Number(words, words.Length - 1) / 1000,
        _ => spec.Has(CommandFlags.Blocking) ? Number(words, words.Length - 1) : null,
    };

    /// <summary>The position of an option's value, or -1. The words after STREAMS are keys, not options.</summary>
    private static int After(string option, byte[][] words, int from)
    {
        for (int index = from; index < words.Length && !Ascii.EqualsIgnoreCase(words[index], "STREAMS"); index++)
        {
            if (Ascii.EqualsIgnoreCase(words[index], option))
                return index + 1;
        }
        return -1;
    }

    private static double? Number(byte[][] words, int index) =>
        index > 0 && index < words.Length
        && double.TryParse(words[index], NumberStyles.Float, CultureInfo.InvariantCulture, out double number)
            ? number
            : null;

    private static bool IsDestructive(CommandTable commands, CommandSpec spec, byte[][] words) => spec.Name switch
    {
        "torc.sql" => words.Length > 1 && SqlChange().IsMatch(Text(words[1])),
        "torc.request" => words.Length > 2 && commands.FindPublic(words[2]) is { } inner
            && (inner.Name == spec.Name || inner.Subcommands.Count > 0 || IsDestructive(commands, inner, words[2..])),
        "expire" or "pexpire" or "hexpire" or "hpexpire" => Number(words, 2) <= 0,
        "getex" or "hgetex" => HasOption(words, "EXAT") || HasOption(words, "PXAT"),
        "copy" or "restore" => HasOption(words, "REPLACE"),
        "ts.alter" => HasOption(words, "RETENTION"),
        "torc.backup|archive" => HasOption(words, "OFF"),
        _ => Destructive.Contains(spec.Name),
    };

    private static bool HasOption(byte[][] words, string option) =>
        words.Skip(2).Any(word => Ascii.EqualsIgnoreCase(word, option));

    private static string Text(byte[] word) => Encoding.UTF8.GetString(word);

    private static FrozenSet<string> Names(string names) => names.Split(' ').ToFrozenSet(StringComparer.Ordinal);

    /// <summary>
    /// Matches destructive keywords anywhere in the text, so that a leading WITH or comment cannot hide them. A false
    /// match in a string literal only causes an extra confirmation.
    /// </summary>
    [GeneratedRegex(
        @"\b(delete|drop|truncate|update|alter)\b", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SqlChange();

    [GeneratedRegex(
        @"^(?>\s+|;|--[^\n]*|/\*.*?\*/)*"
        + @"(begin|start|commit|end|rollback|abort|savepoint|release|set|reset|declare|fetch|move|close|prepare)\b",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.Singleline)]
    private static partial Regex SqlSessionStatement();
}
