using System.Globalization;

namespace Torc.Services.Health;

/// <summary>Formats node lists, percentages and sentences for health findings.</summary>
internal static class HealthText
{
    private const int NamedMax = 6;

    /// <summary>Formats node IDs, for example as "Node 2" or "Nodes 1, 2 and 4".</summary>
    internal static string Nodes(IEnumerable<int> ids, string word = "Node")
    {
        string[] names = [.. ids.Select(static id => id.ToString(CultureInfo.InvariantCulture))];
        return names.Length == 1 ? $"{word} {names[0]}"
            : names.Length > NamedMax ? $"{word}s {string.Join(", ", names[..(NamedMax - 1)])} and {names.Length - NamedMax + 1} more"
            : $"{word}s {string.Join(", ", names[..^1])} and {names[^1]}";
    }

    /// <summary>Formats a percentage, without ever rounding a partial amount to 0% or 100%.</summary>
    internal static string Percent(double part, double whole) =>
        part >= whole
            ? "100%"
            : string.Create(CultureInfo.InvariantCulture, $"{Math.Clamp(100 * part / whole, part > 0 ? 1 : 0, 99):0}%");

    /// <summary>Capitalizes the text, and ends it with a period.</summary>
    internal static string Sentence(string text) => text.Length == 0 ? "" : $"{char.ToUpperInvariant(text[0])}{text[1..].TrimEnd('.')}.";
}
