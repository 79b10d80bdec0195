using System.Security.Cryptography;
using System.Text;
using Torc.Base;
using Torc.Commands;
using Torc.Node.Clients.Access;
using Torc.Node.Replication.Contracts;
using Torc.Platform.Settings;

namespace Torc.Cli.RedisConf;

/// <summary>
/// Builds an ACL file from the user, aclfile and rename-command directives. Torc cannot rename commands, so a renamed
/// command is denied to every user, and so is ACL SETUSER, with which a user could otherwise allow it again.
/// </summary>
internal sealed class AclConversion
{
    private const string DefaultUser = "default";

    private readonly CommandTable _commands = CommandFamilies.CreateTable();
    private readonly SortedDictionary<string, string[]> _users = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _denials = new(StringComparer.Ordinal);
    private bool _hasFile;

    internal bool IsNeeded => _users.Count + _denials.Count > 0;

    /// <summary>
    /// Whether Redis accepts clients without a password whatever requirepass says. It resets the default user when it
    /// loads an ACL file or that user's rules.
    /// </summary>
    internal bool DefaultUserNeedsNoPassword => _users.TryGetValue(DefaultUser, out string[]? rules)
        ? IsOpen([.. rules.Select(static rule => rule.ToLowerInvariant())])
        : _hasFile;

    internal Outcome AddUser(string[] arguments)
    {
        string name = arguments[0];
        string[] rules = [.. arguments.Skip(1).Select(HashPassword).SelectMany(static rule => rule.Split(' '))];
        if (name.Length == 0 || rules.Append(name).Any(static word => word.Any(char.IsWhiteSpace)))
            return Outcome.Unresolved("The user's name is empty, or its name or rules contain white space.");
        if (AclFileCheck.FindProblem(Format(name, rules), $"user {name}", _commands) is { } problem)
            return Outcome.Unresolved(problem);
        return _users.TryAdd(name, rules)
            ? new Outcome(DirectiveStatus.Converted, "Copied to the new aclfile.")
            : Outcome.Unresolved($"The user {name} is defined twice.");
    }

    /// <summary>Copies the users, so that ACL SAVE on Torc cannot overwrite the file that Redis still uses.</summary>
    internal Outcome AddFile(string path)
    {
        string text;
        try
        {
            text = SettingsFile.Load(path, "aclfile");
        }
        catch (SettingException)
        {
            return Outcome.Unresolved($"{path} cannot be read as text. Make it available, and convert again.");
        }
        if (text.Contains('\uFFFD', StringComparison.Ordinal))
            return Outcome.Unresolved($"{path} is not UTF-8. Copy it, and set aclfile to the copy.");
        if (AclFileCheck.FindProblem(text, path, _commands) is { } problem)
            return Outcome.Unresolved(problem);
        foreach (string line in TextLines.Split(text))
        {
            string[] words = line.Split([' ', '\t', '\r', '\n'], StringSplitOptions.RemoveEmptyEntries);
            if (words is ["user", ..] && AddUser(words[1..]) is { Status: DirectiveStatus.Unresolved } failure)
                return failure;
        }
        _hasFile = true;
        return _users.Count > 0
            ? new Outcome(DirectiveStatus.Converted, "Its users are copied to the new aclfile.")
            : new Outcome(DirectiveStatus.Review, "The file defines no users, so only requirepass protects the node.");
    }

    internal Outcome Rename(string[] arguments)
    {
        if (arguments is not [string name, string newName])
            return Outcome.Unresolved("Expected a command and its new name.");
        if (name.Equals(newName, StringComparison.OrdinalIgnoreCase))
            return new Outcome(DirectiveStatus.Unneeded, "The command keeps its name.");
        if (_commands.FindPublic(Encoding.UTF8.GetBytes(name)) is not { } command)
            return new Outcome(DirectiveStatus.Review, "Torc has no such command, so there is nothing to deny.");
        if (command.Has(CommandFlags.NoAuth))
            return Outcome.Unresolved("Torc can neither rename nor deny this command.");
        _denials.Add("-" + command.Name);
        _denials.Add("-acl|setuser");
        string advice = newName.Length == 0 ? "" : " The new name does not work; add a user who may run the command.";
        if (command.Name == "flushall")
            advice += " Add a user who may run it for 'torc import --flush'.";
        return new Outcome(
            DirectiveStatus.Review,
            $"The new aclfile denies {command.Name.ToUpperInvariant()} and ACL SETUSER to every user.{advice}");
    }

    internal string Render()
    {
        var text = new StringBuilder();
        if (!_users.ContainsKey(DefaultUser)) // requirepass applies to a default user without passwords
            text.Append(Format(DefaultUser, Restrict(["on", "nopass", "~*", "&*", "+@all"])));
        foreach ((string name, string[] rules) in _users)
            text.Append(Format(name, Restrict(rules)));
        return text.ToString();
    }

    /// <summary>Adds the denials to the user and to each selector, because any of them can allow a command.</summary>
    private IEnumerable<string> Restrict(string[] rules)
    {
        bool isInSelector = false;
        foreach (string rule in rules)
        {
            isInSelector |= rule.StartsWith('(');
            bool endsSelector = isInSelector && rule.EndsWith(')');
            isInSelector &= !endsSelector;
            yield return endsSelector ? $"{string.Join(' ', _denials.Prepend(rule[..^1]))})" : rule;
        }
        foreach (string denial in _denials)
            yield return denial;
    }

    private static bool IsOpen(string[] rules) =>
        Array.FindLast(rules, static rule => rule is "on" or "off" or "reset") == "on"
        && Array.FindLast(rules, static rule => rule is "nopass" or "resetpass" or "reset" or ['#', ..]) == "nopass";

    /// <summary>An ACL file has no quotes, so a password with spaces can only be written as a hash.</summary>
    private static string HashPassword(string rule) => rule is ['>' or '<', .. string password]
        ? (rule[0] == '>' ? "#" : "!") + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(password)))
        : rule;

    private static string Format(string name, IEnumerable<string> rules) => $"user {name} {string.Join(' ', rules)}\n";
}
