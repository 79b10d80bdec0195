using System.Globalization;

namespace Torc.Node.Clients.Access;

/// <summary>
/// A user's limits on commands and bytes per second on each node, and their ACL rule syntax. 0 means no limit.
/// </summary>
public readonly record struct RateLimits(long Commands, long Bytes)
{
    public const string CommandsName = "commands-per-second";
    public const string BytesName = "bytes-per-second";

    /// <summary>The rules that remove both limits.</summary>
    internal const string ResetRules = $"{CommandsName}=0 {BytesName}=0";

    public bool IsNone => Commands == 0 && Bytes == 0;

    /// <summary>The limits that are set.</summary>
    internal IEnumerable<(string Name, long Value)> NamesAndValues =>
        new (string Name, long Value)[] { (CommandsName, Commands), (BytesName, Bytes) }
            .Where(static limit => limit.Value > 0);

    internal IEnumerable<string> Rules =>
        NamesAndValues.Select(static limit => string.Create(CultureInfo.InvariantCulture, $"{limit.Name}={limit.Value}"));

    /// <param name="rule">An ACL rule in lower case.</param>
    internal static bool IsRule(string rule) => rule.Split('=', 2) is [CommandsName or BytesName, _];

    /// <summary>Applies a rule that <see cref="IsRule"/> accepts. An invalid value changes nothing.</summary>
    internal RateLimits With(string rule, out string? problem)
    {
        problem = null;
        string[] parts = rule.Split('=', 2);
        if (parts[0] == BytesName)
        {
            if (SizeParser.TryParse(parts[1], out long bytes))
                return this with { Bytes = bytes };
            problem = "The limit must be a size such as 500000 or 10mb, or 0 for no limit";
            return this;
        }
        if (long.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out long commands))
            return this with { Commands = commands };
        problem = "The limit must be a positive integer, or 0 for no limit";
        return this;
    }
}
