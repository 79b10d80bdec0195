using System.Globalization;
using Torc.Protocols.Resp;
using Torc.Tests.Commands.Documents;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.TimeSeries;

internal static class SeriesCalls
{
    public static List<(long Time, double Value)> Samples(this LoopNode node, string command)
    {
        RespValue reply = node.Ask(command.Split(' '));
        if (reply.IsError)
            Assert.Fail($"{command}: {reply}");
        return [.. reply.Items.Select(static sample =>
            (sample.Items[0].Integer, double.Parse(sample.Items[1].Text, CultureInfo.InvariantCulture)))];
    }

    public static long SeriesInfo(this LoopNode node, string key, string name) =>
        node.Ask("TS.INFO", key).Items.Chunk(2).Single(pair => pair[0].Text == name)[1].Integer;

    /// <summary>
    /// Compares samples with a small tolerance, because summing in a different order changes the rounding.
    /// </summary>
    public static void ShouldBeNear(
        this List<(long Time, double Value)> found, IEnumerable<(long Time, double Value)> expected, string context)
    {
        List<(long Time, double Value)> wanted = [.. expected];
        int firstMismatch = found.Zip(wanted).TakeWhile(static both => both.First.Time == both.Second.Time
            && (both.First.Value.Equals(both.Second.Value)
                || Math.Abs(both.First.Value - both.Second.Value) <= 1e-9 * (1 + Math.Abs(both.Second.Value)))).Count();
        if (firstMismatch < Math.Max(found.Count, wanted.Count))
            Assert.Fail(
                $"{context}: got {found.Count} samples, expected {wanted.Count}; "
                + $"at index {firstMismatch} got {found.ElementAtOrDefault(firstMismatch)}, "
                + $"expected {wanted.ElementAtOrDefault(firstMismatch)}");
    }
}
