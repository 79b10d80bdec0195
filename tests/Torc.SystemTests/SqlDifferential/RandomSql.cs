using System.Text;
using System.Text.RegularExpressions;

namespace Torc.SystemTests.SqlDifferential;

/// <summary>
/// Generates random SQL statements from templates. In a template, <c>«x;y»</c> becomes x or y, <c>{name}</c> expands a
/// rule, and <c>§</c> becomes a table alias. <see cref="SqlGrammar"/> has the templates for the three tables defined
/// here.
/// </summary>
internal sealed partial class RandomSql(int seed, Dictionary<string, string[]> rules)
{
    private const int DepthMax = 2;
    private static readonly (string Name, int Rows, string Options)[] Tables =
    [
        ("sales", 120, ""),
        ("docs", 40, " WITH (prefix = 'doc:', type = 'json')"),
        ("shops", 12, " WITH (prefix = 'shop:')")
    ];

    private readonly Random _random = new(seed);

    internal static IEnumerable<string> Definitions(bool isTorc) => Tables.Select(table =>
        $"CREATE TABLE {table.Name} (id integer PRIMARY KEY, grp integer, qty bigint, price numeric(10, 2), " +
        $"ratio double precision, name text, tag varchar(8) DEFAULT 'red', " +
        $"note text{(isTorc ? " NOINDEX" : "")}, ok boolean, day date, at timestamp, doc jsonb){(isTorc ? table.Options : "")}");

    /// <summary>
    /// Returns the statements of a run: the initial inserts, rounds of all query and write templates, the invalid
    /// statements, and a final read of every table.
    /// </summary>
    internal IEnumerable<string> Statements(int rounds) =>
    [
        .. Tables.Select(table => $"INSERT INTO {table.Name} VALUES " +
            $"{string.Join(", ", Enumerable.Range(1, table.Rows).Select(id => Generate($"({id}, {{row}})")))}"),
        .. Enumerable.Range(0, rounds).SelectMany(static _ => SqlGrammar.Queries.Concat(SqlGrammar.Writes))
        .Concat(SqlGrammar.InvalidStatements).Select(Generate),
        .. Tables.Select(static table => $"SELECT * FROM {table.Name}"),
    ];

    internal string Generate(string template) => Expand(template, "a", 0);

    private string Expand(string template, string aliases, int depth)
    {
        while (InnermostChoice().Match(template) is { Success: true } choice)
            template = new StringBuilder(template).Remove(choice.Index, choice.Length)
                .Insert(choice.Index, Pick(choice.Groups[1].Value.Split(';'))).ToString();
        return Placeholder().Replace(template, match => match.Value == "§" ? $"{aliases[_random.Next(aliases.Length)]}"
            : match.Groups["null"].Success && _random.Next(7) == 0 ? "NULL"
            : Rule(match.Groups["rule"].Value, match.Groups["aliases"].Success ? match.Groups["aliases"].Value : aliases, depth));
    }

    private string Rule(string name, string aliases, int depth)
    {
        // The rules "name." (columns) and "name=" (constants) are the leaves that end an expression's recursion.
        bool isExpression = rules.ContainsKey($"{name}.");
        if (isExpression && (depth >= DepthMax || _random.Next(10) < 1 + (4 * depth)))
            name += depth > 0 && _random.Next(5) == 0 ? "=" : ".";
        return Expand(Pick(rules[name]), aliases, isExpression ? depth + 1 : depth);
    }

    private string Pick(string[] choices) => choices[_random.Next(choices.Length)];

    [GeneratedRegex("«([^«»]*)»")]
    private static partial Regex InnermostChoice();

    [GeneratedRegex(@"§|\{(?<rule>[a-z]+=?)(?<null>\?)?(:(?<aliases>[a-c]+))?\}")]
    private static partial Regex Placeholder();
}
