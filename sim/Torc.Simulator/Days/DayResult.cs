using System.Globalization;
using System.Text;

namespace Torc.Simulator.Days;

/// <summary>One of the equal parts of a day. Rate and nodes are means.</summary>
/// <param name="P99Micros">As clients saw it; a request that failed took for ever.</param>
/// <param name="Nodes">Machines that were paid for, also while they started, left or were dead.</param>
public sealed record DayPart(double PerSecond, long P99Micros, long Failed, double Nodes, double ForecastNodes);

/// <param name="Sizes">Each number of members that there was, in turn.</param>
/// <param name="Notes">What the controller did, and the kills, each with its second.</param>
/// <param name="WrongReads">Reads that missed an acknowledged write.</param>
public sealed record DayResult(DayPlan Plan, IReadOnlyList<DayPart> Parts, IReadOnlyList<int> Sizes, IReadOnlyList<string> Notes, IReadOnlyList<string> WrongReads)
{
    public const double NodesFactorMax = 1.3;

    public required IReadOnlyDictionary<int, double> Carried { get; init; }

    /// <summary>Over the day, in those of the <see cref="PerfectForecast"/>.</summary>
    public double NodesFactor => Parts.Sum(static part => part.Nodes) / Parts.Sum(static part => part.ForecastNodes);

    /// <summary>From growing to shrinking, or back. The load has one.</summary>
    public int Turns => Enumerable.Range(2, Math.Max(0, Sizes.Count - 2)).Count(at => Sizes[at] > Sizes[at - 1] != Sizes[at - 1] > Sizes[at - 2]);

    /// <summary>Empty after a good day.</summary>
    public IEnumerable<string> Faults
    {
        get
        {
            foreach ((int number, DayPart part) in Parts.Index().Where(part => part.Item.P99Micros > Plan.GoalMs * 1_000L))
                yield return $"part {number}: p99 is {Ms(part.P99Micros)} ms, and the goal {Plan.GoalMs}";
            if (NodesFactor > NodesFactorMax)
                yield return string.Create(CultureInfo.InvariantCulture, $"{NodesFactor:F2} times the nodes of a perfect forecast");
            if (Turns != 1 || Sizes[^1] != Sizes[0])
                yield return $"the cluster did not grow once and shrink back once: {string.Join(' ', Sizes)}";
            foreach (string read in WrongReads)
                yield return read;
        }
    }

    public string Report(bool withNotes)
    {
        var text = new StringBuilder("part  requests/s  p99 ms  failed  nodes  forecast\n");
        foreach ((int number, DayPart part) in Parts.Index())
            text.AppendLine(CultureInfo.InvariantCulture, $"{number,4}  {part.PerSecond,10:F0}  {Ms(part.P99Micros),6}  {part.Failed,6}  {part.Nodes,5:F1}  {part.ForecastNodes,8:F1}");
        foreach (string line in withNotes ? Notes.Concat(Carried.Select(static size => $"{size.Key} nodes carry {size.Value:F0} requests a second")) : [])
            text.AppendLine(line);
        text.AppendLine(CultureInfo.InvariantCulture, $"seed {Plan.Seed}: p99 at most {Ms(Parts.Max(static part => part.P99Micros))} of {Plan.GoalMs} ms, {NodesFactor:F2} times the nodes of a perfect forecast, {Plan.Kills} kills, members {string.Join(' ', Sizes)}");
        return text.AppendJoin("", Faults.Select(static fault => $"FAILED: {fault}\n")).ToString();
    }

    private static string Ms(long micros) => micros == long.MaxValue ? "never" : $"{micros / 1_000}";
}
