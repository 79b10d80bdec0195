namespace Torc.Cli.Client;

/// <summary>The reply to INFO or CLUSTER INFO, which has one <c>name:value</c> on each line.</summary>
internal sealed class InfoFields(string text)
{
    private readonly Dictionary<string, string> _fields = text.Split("\r\n").Select(static line => line.Split(':', 2))
        .DistinctBy(static field => field[0]).ToDictionary(static field => field[0], static field => field[^1]);

    internal string? this[string name] => _fields.GetValueOrDefault(name);

    /// <summary>Returns 0 for a field that the server does not have.</summary>
    internal long Number(string name) => long.TryParse(this[name], out long number) ? number : 0;

    /// <summary>Reads one subfield of a field such as <c>db0:keys=5,expires=1</c>, or 0 if it is absent.</summary>
    internal long Number(string name, string subfield) => (this[name] ?? "").Split(',')
        .Sum(pair => pair.Split('=') is [var key, var value] && key == subfield && long.TryParse(value, out long number)
            ? number
            : 0);

    internal IEnumerable<string> NamesStartingWith(string prefix) =>
        _fields.Keys.Where(name => name.StartsWith(prefix, StringComparison.Ordinal));
}
