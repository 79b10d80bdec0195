using Torc.Base;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Days;

/// <summary>
/// The nodes of somebody who knows the load, and gets and drops nodes at once and for nothing: at each moment the fewest that meet the goal. What so many nodes carry
/// is measured on clusters of that size, in which nobody dies and nothing moves. Measurement errors count in favor of
/// the forecast.
/// </summary>
internal sealed class PerfectForecast
{
    private const int Halvings = 5;
    private const int NodesMax = 32;
    private const int NeverMs = 100_000_000;
    private readonly DayPlan _plan;
    private readonly SortedDictionary<int, double> _carried = [];

    public PerfectForecast(DayPlan plan)
    {
        _plan = plan;
        double carried = 0;
        for (int nodes = LoadedCluster.Calm.ReplicationFactor; carried < plan.PeakPerSecond; nodes++)
        {
            Check.That(nodes <= NodesMax);
            _carried[nodes] = carried = Measure(nodes, carried);
        }
    }

    /// <summary>Requests a second, by number of nodes.</summary>
    public IReadOnlyDictionary<int, double> Carried => _carried;

    public int NodesAt(double second) => _carried.First(size => size.Value >= _plan.RateAt(second)).Key;

    /// <summary>The lowest rate above <paramref name="least"/>, which one node less carries, at which the goal was seen to be missed.</summary>
    private double Measure(int nodes, double least)
    {
        RunSettings settings = _plan.SettingsOf(nodes);
        using var cluster = new LoadedCluster(settings with { Node = settings.Node with { PeerSilenceMs = NeverMs } }, _plan.Costs, _plan.Seed);
        double high = least == 0 ? _plan.PeakPerSecond : least * 1.5;
        var trial = new ForecastTrial(cluster, DayPlan.Shape, _plan.TrialRequests, high);
        return trial.Bisect(least, high, Halvings, _plan.GoalMs).High;
    }
}
