using System.Text.RegularExpressions;

namespace Torc.SystemTests.Pages;

/// <summary>What differs from run to run in an output, and is left out when it is compared with a page.</summary>
internal static class Varying
{
    /// <summary>For output in which every figure depends on the run.</summary>
    internal const string Numbers = @"\d+(?:[.,]\d+)*";

    private const string Moments = @"\d{4}-\d\d-\d\d(?:[T ]\d\d:\d\d(?::\d\d)?(?:\.\d+)?Z?)?|\d\d:\d\d:\d\d(?:\.\d+)?";
    private const string Ids = @"\b[0-9a-f]{8,}\b|(?<=epoch |process )\d+";
    private const string SizesAndTimes = @"\b\d+(?:[.,]\d+)* ?(?:[KMGT]iB|[kMGT]?B|[µm]?s)\b";

    /// <summary>Without moments, ids, sizes, durations, the widths of columns, and what <paramref name="more"/> matches.</summary>
    internal static string Mask(IEnumerable<string> lines, string? more) => string.Join('\n', lines.Select(line =>
    {
        string masked = Regex.Replace(line, $"{Moments}|{SizesAndTimes}|{Ids}{(more is null ? "" : "|" + more)}", "#");
        return Regex.Replace(masked, "([ ─])\\1+", "$1").Trim();
    }));
}
