using System.Globalization;
using System.Text;

namespace Torc.Simulator.Autoscaling;

/// <summary>
/// The statistics of one period of a simulated day. The request rate and the node counts are averages.
/// </summary>
/// <param name="P99Micros">The p99 latency that clients saw. A failed request counts as infinitely slow.</param>
/// <param name="Nodes">The number of provisioned machines, including those that were starting, leaving or down.</param>
/// <param name="FirstError">The first error reply, if any. Losing the connection to a killed node is not one.</param>
public sealed record DayPart(
    double PerSecond, long P99Micros, long Failed, double Nodes, double ForecastNodes, string? FirstError);

/// <summary>The outcome of a simulated day under the autoscaler.</summary>
/// <param name="Sizes">The successive sizes of the cluster.</param>
/// <param name="Notes">A timestamped log of the autoscaler's actions and the node kills.</param>
/// <param name="WrongReads">Reads that missed an acknowledged write.</param>
public sealed record DayResult(
    DayPlan Plan, IReadOnlyList<DayPart> Parts, IReadOnlyList<int> Sizes, IReadOnlyList<string> Notes,
    IReadOnlyList<string> WrongReads)
{
    public const double NodesFactorMax = 1.3;

    public required IReadOnlyDictionary<int, double> CapacityBySize { get; init; }

    /// <summary>The day's total node usage, relative to that of the <see cref="PerfectForecast"/>.</summary>
    public double NodesFactor => Parts.Sum(static part => part.Nodes) / Parts.Sum(static part => part.ForecastNodes);

    /// <summary>How often the cluster switched between growing and shrinking. The load reverses only once.</summary>
    public int Reversals => Enumerable.Range(2, Math.Max(0, Sizes.Count - 2)).Count(at => Sizes[at] > Sizes[at - 1] != Sizes[at - 1] > Sizes[at - 2]);

    /// <summary>Describes each requirement that the day violated. Empty if it passed.</summary>
    public IEnumerable<string> Failures
    {
        get
        {
            foreach ((int number, DayPart part) in Parts.Index().Where(part => part.Item.P99Micros > Plan.GoalMs * 1_000L))
                yield return $"part {number}: p99 is {Ms(part.P99Micros)} ms, above the goal of {Plan.GoalMs} ms";
            foreach ((int number, DayPart part) in Parts.Index().Where(static part => part.Item.FirstError is not null))
                yield return $"part {number}: a request failed with {part.FirstError}";
            if (NodesFactor > NodesFactorMax)
                yield return string.Create(CultureInfo.InvariantCulture, $"{NodesFactor:F2} times the nodes of a perfect forecast");
            if (Reversals != 1 || Sizes[^1] != Sizes[0])
                yield return $"the cluster did not grow once and shrink back once: {string.Join(' ', Sizes)}";
            foreach (string read in WrongReads)
                yield return read;
        }
    }

    public string Report(bool withNotes)
    {
        var text = new StringBuilder("part  requests/s  p99 ms  failed  nodes  forecast\n");
        foreach ((int number, DayPart part) in Parts.Index())
            text.AppendLine(CultureInfo.InvariantCulture,
                $"{number,4}  {part.PerSecond,10:F0}  {Ms(part.P99Micros),6}  {part.Failed,6}  "
                + $"{part.Nodes,5:F1}  {part.ForecastNodes,8:F1}");
        foreach (string line in withNotes ? Notes.Concat(CapacityBySize.Select(static size => $"{size.Key} nodes handle {size.Value:F0} requests/s")) : [])
            text.AppendLine(line);
        text.AppendLine(CultureInfo.InvariantCulture,
            $"seed {Plan.Seed}: p99 at most {Ms(Parts.Max(static part => part.P99Micros))} of {Plan.GoalMs} ms, "
            + $"{NodesFactor:F2} times the nodes of a perfect forecast, {Plan.Kills} kills, "
            + $"members {string.Join(' ', Sizes)}");
        return text.AppendJoin("", Failures.Select(static failure => $"FAILED: {failure}\n")).ToString();
    }

    private static string Ms(long micros) => micros == long.MaxValue ? "inf" : $"{micros / 1_000}";
}
