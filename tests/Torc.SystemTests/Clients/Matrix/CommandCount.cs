using System.Globalization;
using System.Text.RegularExpressions;
using Torc.SystemTests.Wire;

namespace Torc.SystemTests.Clients.Matrix;

/// <summary>Reads a node's command counters from <c>INFO commandstats</c>.</summary>
internal static partial class CommandCount
{
    /// <summary>
    /// Returns the total calls of GET, SET and INCR, which the clients under test use to write and read.
    /// </summary>
    internal static long Of(RespClient client) => Calls().Matches(client.Text("INFO", "commandstats")!)
        .Sum(static calls => long.Parse(calls.Groups[1].ValueSpan, CultureInfo.InvariantCulture));

    [GeneratedRegex("cmdstat_(?:get|set|incr):calls=(\\d+)")]
    private static partial Regex Calls();
}
