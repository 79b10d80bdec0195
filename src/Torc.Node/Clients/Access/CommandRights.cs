using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Access;

/// <summary>
/// The commands that a <see cref="Selector"/> allows. Only the rules are stored and shown, and the flag for each
/// command is derived from them, so <c>+@read</c> also covers the commands that a later version adds.
/// </summary>
internal sealed class CommandRights
{
    public const string Unknown = "Unknown command or category name in ACL";

    private const string Everything = "+@all", Nothing = "-@all";

    private readonly CommandTable _table;
    private readonly bool[] _allowed; // indexed by CommandSpec.Number
    private readonly List<(int Command, byte[] First)> _firstArguments; // from rules such as +select|0
    private readonly List<string> _rules;

    public CommandRights(CommandTable table) =>
        (_table, _allowed, _firstArguments, _rules) = (table, new bool[table.Count], [], [Nothing]);

    public CommandRights(CommandRights other) =>
        (_table, _allowed, _firstArguments, _rules) =
        (other._table, [.. other._allowed], [.. other._firstArguments], [.. other._rules]);

    /// <summary>The ACL categories, in the order in which Redis lists them.</summary>
    public static IReadOnlyList<string> Categories { get; } =
        ("keyspace read write set sortedset list hash string array bitmap hyperloglog geo stream pubsub admin fast "
            + "slow blocking dangerous connection transaction scripting json search timeseries bloom "
            + "cuckoo cms topk tdigest").Split(' ');

    /// <summary>
    /// The normalized rules. They start with <c>+@all</c> or <c>-@all</c>, and omit any rule that a later rule for the
    /// same name overrides.
    /// </summary>
    public IReadOnlyList<string> Rules => _rules;

    public bool AllowsAll => _rules is [Everything];

    /// <summary>Whether the command is allowed with any arguments.</summary>
    public bool Allows(CommandSpec spec) => _allowed[spec.Number];

    /// <summary>
    /// Whether the command is allowed. Commands that need no login, such as AUTH and QUIT, always are.
    /// </summary>
    public bool Allows(CommandSpec spec, CommandBuffer arguments, int from)
    {
        if (_allowed[spec.Number] || spec.Has(CommandFlags.NoAuth))
            return true;
        foreach ((int command, byte[] first) in _firstArguments)
        {
            if (command == spec.Number && arguments.Count > from + 1 && arguments[from + 1].Is(first))
                return true;
        }
        return false;
    }

    /// <summary>Applies a rule that begins with + or -. Returns an error message, or null on success.</summary>
    /// <param name="rule">The rule, which is case-insensitive.</param>
    /// <param name="isStored">
    /// Whether the rule comes from the cluster map. Unknown commands are then accepted, because a newer Torc version
    /// may have stored the rule.
    /// </param>
    public string? Apply(string rule, bool isStored)
    {
        rule = string.Concat(rule.Select(static letter => char.IsAscii(letter) ? char.ToLowerInvariant(letter) : letter));
        (bool allows, string name) = (rule[0] == '+', rule[1..]);
        if (rule is Everything or Nothing)
        {
            Array.Fill(_allowed, allows);
            _firstArguments.Clear();
            _rules.Clear();
            _rules.Add(rule);
            return null;
        }
        string? problem = name.StartsWith('@') ? SetCategory(name[1..], allows) : SetNamed(name, allows);
        // ForeignAclNames lists the Redis and Valkey names that a rule may use even if Torc does not implement them.
        if (problem is not null && !(problem == Unknown && (isStored || ForeignAclNames.Contains(name))))
            return problem;
        // Store the canonical name. An earlier version would ignore a stored rule that uses an alias, and so allow a
        // command that it must deny.
        name = _table.FindPublic(AclStrings.Bytes(name))?.Name ?? name;
        _rules.RemoveAll(earlier => earlier.AsSpan(1).SequenceEqual(name) || earlier.AsSpan(1).StartsWith(name + "|"));
        _rules.Add(rule[0] + name);
        return null;
    }

    private string? SetCategory(string category, bool allows)
    {
        if (!Categories.Contains(category))
            return Unknown;
        foreach (CommandSpec spec in _table.Public.Where(spec => spec.Categories.Contains(category)))
            Set(spec, allows);
        return null;
    }

    private string? SetNamed(string name, bool allows)
    {
        if (_table.FindPublic(AclStrings.Bytes(name)) is { } named)
        {
            Set(named, allows);
            return null;
        }
        int bar = name.LastIndexOf('|');
        if (!allows || bar < 0 || _table.FindPublic(AclStrings.Bytes(name[..bar])) is not { } command)
            return Unknown;
        if (command.Name.Contains('|', StringComparison.Ordinal))
            return "Allowing first-arg of a subcommand is not supported";
        if (bar == name.Length - 1)
            return Selector.SyntaxError;
        if (command.Subcommands.Count > 0)
            return Unknown;
        _firstArguments.Add((command.Number, AclStrings.Bytes(name[(bar + 1)..])));
        return null;
    }

    private void Set(CommandSpec spec, bool allows)
    {
        _allowed[spec.Number] = allows;
        _firstArguments.RemoveAll(entry => entry.Command == spec.Number);
        foreach (CommandSpec subcommand in spec.Subcommands)
            _allowed[subcommand.Number] = allows;
    }
}
