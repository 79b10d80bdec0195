using Torc.Base;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Autoscaling;

/// <summary>
/// The ideal that the autoscaler is compared with. It knows the load in advance, and adds and removes nodes instantly
/// and at no cost, so it always has the fewest nodes that meet the latency goal. The capacity of each cluster size is
/// measured without failures or partition moves, and is rounded up, in favor of the forecast.
/// </summary>
internal sealed class PerfectForecast
{
    private const int BisectionSteps = 5;
    private const int NodesMax = 32;
    private const int NeverMs = 100_000_000;
    private readonly DayPlan _plan;
    private readonly SortedDictionary<int, double> _capacityBySize = [];

    public PerfectForecast(DayPlan plan)
    {
        _plan = plan;
        double capacity = 0;
        for (int nodes = LoadedCluster.Calm.ReplicationFactor; capacity < plan.PeakPerSecond; nodes++)
        {
            Check.That(nodes <= NodesMax);
            _capacityBySize[nodes] = capacity = Measure(nodes, capacity);
        }
    }

    /// <summary>The maximum requests per second for each number of nodes.</summary>
    public IReadOnlyDictionary<int, double> CapacityBySize => _capacityBySize;

    public int NodesAt(double second) => _capacityBySize.First(size => size.Value >= _plan.RateAt(second)).Key;

    /// <summary>
    /// Returns the lowest tested rate at which a cluster of this size missed the goal. The search starts at
    /// <paramref name="low"/>, the capacity with one node fewer.
    /// </summary>
    private double Measure(int nodes, double low)
    {
        RunSettings settings = _plan.SettingsOf(nodes);
        using var cluster = new LoadedCluster(settings with { Node = settings.Node with { PeerSilenceMs = NeverMs } }, _plan.Costs, _plan.Seed);
        double high = low == 0 ? _plan.PeakPerSecond : low * 1.5;
        var trial = new ForecastTrial(cluster, DayPlan.Shape, _plan.TrialRequests, high);
        return trial.Bisect(low, high, BisectionSteps, _plan.GoalMs).High;
    }
}
