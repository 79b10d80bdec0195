using System.Text;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Access;

/// <summary>The parsed content of an ACL file.</summary>
/// <param name="Users">Includes an unrestricted <c>default</c> user unless the file defines that user.</param>
/// <param name="DefinesNoUser">The file has no <c>user</c> line.</param>
/// <param name="IsBlank">The file is empty or contains only whitespace.</param>
internal sealed record UserFileContent(UserTable Users, bool DefinesNoUser, bool IsBlank);

/// <summary>
/// Parses and formats ACL rules, both as arguments of ACL SETUSER and as the <c>user NAME RULE…</c> lines of an ACL
/// file. <see cref="User"/> applies them.
/// </summary>
internal static class RuleText
{
    private static readonly string[] Keywords =
    [
        "on", "off", "nopass", "resetpass", "reset", "clearselectors", "sanitize-payload", "skip-sanitize-payload",
        "allkeys", "resetkeys", "allchannels", "resetchannels", "allcommands", "nocommands", "alldbs", "resetdbs",
    ];

    /// <summary>
    /// Turns words into rules, joining each parenthesized selector into a single rule. Returns null if a parenthesis is
    /// not closed.
    /// </summary>
    /// <param name="words">The arguments of ACL SETUSER, or the words of a line in an ACL file.</param>
    /// <param name="unclosed">The first word of the unclosed selector, if there is one.</param>
    public static List<string>? JoinSelectors(IEnumerable<string> words, out string unclosed)
    {
        var rules = new List<string>();
        List<string>? open = null;
        foreach (string word in words)
        {
            open ??= word.StartsWith('(') ? [] : null;
            (open ?? rules).Add(word);
            if (open is null || !word.EndsWith(')'))
                continue;
            rules.Add(string.Join(' ', open));
            open = null;
        }
        unclosed = open?[0] ?? "";
        return open is null ? rules : null;
    }

    /// <summary>
    /// Whether a rule may be logged. An unrecognized word is not safe, because it may be a password without its
    /// <c>&gt;</c> prefix.
    /// </summary>
    public static bool IsSafeToLog(string rule) =>
        rule.Split(' ').All(static word => word.Trim('(', ')').ToLowerInvariant() is var bare
            && (bare is "" or ['+' or '-' or '~' or '%' or '&', ..] || Keywords.Contains(bare)
                || RateLimits.IsRule(bare) || DatabaseRights.IsList(bare)));

    public static byte[] Write(UserTable users) =>
        AclStrings.Bytes(string.Concat(users.All.Select(static user => user.AclLine + "\n")));

    /// <summary>
    /// Parses an ACL file. Unlike Redis, it also accepts a byte order mark, tabs, and comment lines that begin with #.
    /// </summary>
    /// <param name="file">The file's content.</param>
    /// <param name="name">The file's name, for error messages.</param>
    /// <param name="commands">The node's command table.</param>
    /// <param name="allChannelsByDefault">Whether new users and selectors start with access to all channels.</param>
    /// <param name="problem">The errors of all invalid lines. It never includes a password.</param>
    /// <returns>Null if there is a problem.</returns>
    public static UserFileContent? Read(
        ReadOnlySpan<byte> file, string name, CommandTable commands, bool allChannelsByDefault, out string problem)
    {
        if (file.Contains((byte)0))
        {
            problem = $"{name} contains NUL bytes, so it is UTF-16 or damaged. Save it as UTF-8.";
            return null;
        }
        var found = new Dictionary<string, User>(StringComparer.Ordinal);
        var problems = new StringBuilder();
        string text = AclStrings.Of(file.StartsWith(Encoding.UTF8.Preamble) ? file[Encoding.UTF8.Preamble.Length..] : file);
        string[] lines = TextLines.Split(text);
        for (int line = 0; line < lines.Length; line++)
        {
            string[] words = lines[line].Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
            string? why = words switch
            {
                [] => null,
                [['#', ..], ..] => TextLines.CheckComment(Encoding.UTF8.GetString(AclStrings.Bytes(lines[line]))),
                _ => ReadLine(words, found, commands, allChannelsByDefault),
            };
            if (why is not null)
                problems.Append(name).Append(':').Append(line + 1).Append(": ").Append(why).Append(". ");
        }
        problem = problems.ToString().TrimEnd();
        if (problem.Length > 0)
            return null;
        bool definesNoUser = found.Count == 0;
        found.TryAdd(User.DefaultName, User.Default(commands));
        return new UserFileContent(new UserTable(found.Values), definesNoUser, string.IsNullOrWhiteSpace(text));
    }

    /// <summary>The error for a file without users that would open the node to everybody.</summary>
    public static string NoUsersError(string name) =>
        $"{name} defines no user, which would give every client all permissions. "
        + "Add your users, or the line 'user default on nopass ~* &* +@all' if that is what you want.";

    private static string? ReadLine(
        string[] words, Dictionary<string, User> found, CommandTable commands, bool allChannelsByDefault)
    {
        if (words is not ["user", string name, ..])
            return "should start with user keyword followed by the username";
        if (AclStrings.HasSpace(name))
            return "the username contains invalid characters";
        if (found.ContainsKey(name))
            return $"Duplicate user '{name}' found";
        if (JoinSelectors(words.Skip(2), out _) is not { } rules)
            return "Unmatched parenthesis in selector definition";
        if (new User(name, 0, commands, allChannelsByDefault)
            .With(rules, allChannelsByDefault, out RuleProblem? problem) is not { } user)
            return IsSafeToLog(problem!.Rule)
                ? $"Error in applying operation '{problem.Rule}': {problem.Why}"
                : $"Error in rule {rules.IndexOf(problem.Rule) + 1}: {problem.Why}";
        found.Add(name, user);
        return null;
    }
}
