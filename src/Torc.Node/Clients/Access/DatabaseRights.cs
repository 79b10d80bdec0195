using System.Globalization;
using Torc.Core.Maps;

namespace Torc.Node.Clients.Access;

/// <summary>
/// The databases that a <see cref="Selector"/> allows, from Valkey's rules <c>alldbs</c>, <c>resetdbs</c> and
/// <c>db=1,2</c>. Each rule replaces the one before it. Immutable.
/// </summary>
internal sealed class DatabaseRights
{
    private const string ListPrefix = "db=";
    private const uint EveryDatabase = (1u << KeyspaceSettings.UserKeyspacesMax) - 1;

    private readonly uint _allowed; // one bit for each database

    private DatabaseRights(string rule, uint allowed) => (Rule, _allowed) = (rule, allowed);

    public static DatabaseRights Unrestricted { get; } = new("alldbs", EveryDatabase);

    public static DatabaseRights None { get; } = new("resetdbs", 0);

    /// <summary>The normalized rule. It keeps the numbers of databases that Torc does not have.</summary>
    public string Rule { get; }

    public bool AllowsAll => _allowed == EveryDatabase;

    /// <summary>Whether a lowercase word is a <c>db=</c> rule with only digits and commas.</summary>
    public static bool IsList(string word) => word.StartsWith(ListPrefix, StringComparison.Ordinal)
        && word.Skip(ListPrefix.Length).All(static letter => letter == ',' || char.IsAsciiDigit(letter));

    /// <summary>Parses a rule that begins with <c>db=</c>. Returns null and an error message if it is invalid.</summary>
    public static DatabaseRights? ParseList(string rule, out string? problem)
    {
        var numbers = new SortedSet<long>();
        uint allowed = 0;
        foreach (string word in rule[ListPrefix.Length..].Split(','))
        {
            problem = !long.TryParse(word, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
                ? Selector.SyntaxError
                : number is < 0 or > int.MaxValue ? "The provided database ID is out of range" : null;
            if (problem is not null)
                return null;
            numbers.Add(number);
            allowed |= number < KeyspaceSettings.UserKeyspacesMax ? 1u << (int)number : 0;
        }
        problem = null;
        return new DatabaseRights(ListPrefix + string.Join(',', numbers), allowed);
    }

    public bool Allows(int database) =>
        database is >= 0 and < KeyspaceSettings.UserKeyspacesMax ? (_allowed & (1u << database)) != 0 : AllowsAll;
}
