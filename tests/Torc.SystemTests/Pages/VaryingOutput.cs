using System.Text.RegularExpressions;

namespace Torc.SystemTests.Pages;

/// <summary>
/// Masks the parts of a command's output that vary between runs, so that it can be compared with the manual.
/// </summary>
internal static class VaryingOutput
{
    /// <summary>Matches any number, for output in which all numbers vary.</summary>
    internal const string Numbers = @"\d+(?:[.,]\d+)*";

    private const string Timestamps = @"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:\.\d+)?Z?)?|\d\d:\d\d:\d\d(?:\.\d+)?";
    private const string Ids = @"\b[0-9a-f]{8,}\b|(?<=epoch |process )\d+";
    private const string SizesAndTimes = @"\b\d+(?:[.,]\d+)* ?(?:[KMGT]iB|[kMGT]?B|[µm]?s)\b";

    /// <summary>
    /// Masks timestamps, IDs, sizes, durations and matches of <paramref name="extraPattern"/>, and collapses column padding.
    /// </summary>
    internal static string Mask(IEnumerable<string> lines, string? extraPattern) => string.Join('\n', lines.Select(line =>
    {
        string masked = Regex.Replace(
            line, $"{Timestamps}|{SizesAndTimes}|{Ids}{(extraPattern is null ? "" : "|" + extraPattern)}", "#");
        return Regex.Replace(masked, "([ ─])\\1+", "$1").Trim();
    }));
}
