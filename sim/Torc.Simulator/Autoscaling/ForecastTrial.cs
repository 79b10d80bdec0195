using Torc.Base;
using Torc.Simulator.Loads;

namespace Torc.Simulator.Autoscaling;

/// <summary>
/// Loads a cluster at different request rates, to find the rate at which it exceeds a p99 latency goal.
/// </summary>
internal sealed class ForecastTrial
{
    /// <summary>
    /// The warm-up at each rate lasts a trial's duration divided by this, so that the previous backlog drains.
    /// </summary>
    private const int WarmUpDivisor = 5;

    private readonly LoadedCluster _cluster;
    private readonly int _requests;
    private double _perSecond;

    /// <param name="requests">How many requests each rate is measured with.</param>
    /// <param name="perSecond">The rate until the first trial.</param>
    public ForecastTrial(LoadedCluster cluster, LoadShape shape, int requests, double perSecond)
    {
        _cluster = cluster;
        _requests = requests;
        _perSecond = perSecond;
        Clients = new LoadClients(cluster, shape);
        Clients.Offer(_ => _perSecond);
    }

    private LoadClients Clients { get; }

    /// <summary>Narrows a range of rates whose low end meets the latency and whose high end misses it.</summary>
    public (double Low, double High) Bisect(double low, double high, int steps, int p99Ms) =>
        RateSearch.Bisect(low, high, steps, rate =>
        {
            _cluster.Run(WarmUp(rate));
            return Clients.TakeTally().P99Micros <= p99Ms * Instant.MicrosPerMs;
        });

    /// <summary>Changes the rate and lets the cluster settle. Returns the microseconds to measure for.</summary>
    private long WarmUp(double perSecond)
    {
        _perSecond = perSecond;
        long micros = (long)(_requests / perSecond * 1e6);
        _cluster.Run(micros / WarmUpDivisor);
        Clients.TakeTally();
        return micros;
    }
}
