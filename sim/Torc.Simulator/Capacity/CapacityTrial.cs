using Torc.Base;
using Torc.Simulator.Loads;

namespace Torc.Simulator.Capacity;

/// <summary>Sends requests to an idle cluster at a fixed rate, and measures the throughput and the CPU cost.</summary>
internal sealed class CapacityTrial(CapacityPlan plan, LoadedCluster cluster, LoadClients clients)
{
    /// <summary>A trial lasts this many times the latency bound, so that a small overload builds a backlog.</summary>
    private const int BoundsPerTrialMin = 20;

    /// <summary>
    /// The number of intervals in a trial. The warm-up takes one extra interval, and the trial ends early if the
    /// cluster is clearly overloaded after an interval.
    /// </summary>
    private const int Parts = 5;

    private const long DrainMicrosMax = 60_000_000;

    /// <summary>Returns null if the cluster misses the latency bound.</summary>
    public CapacityResult? Run(double perSecond)
    {
        long partMicros = Math.Max((long)(plan.TrialRequests / perSecond * 1e6), BoundsPerTrialMin * plan.P99Micros)
            / Parts;
        clients.OfferFor(perSecond, partMicros);
        clients.TakeTally();
        IReadOnlyList<SimulatedProcessor> processors = cluster.Processors;
        long[] busyBefore = [.. processors.Select(static processor => processor.BusyMicros)];
        long socketCalls = -processors.Sum(static processor => processor.SocketCalls);
        long messages = -processors.Sum(static processor => processor.Messages);
        int parts = 0;
        // By Little's law, even the mean latency exceeds the bound if more requests than this are in flight.
        for (; parts < Parts && clients.InFlight <= perSecond * plan.P99Micros / 1e6; parts++)
            clients.OfferFor(perSecond, partMicros);
        socketCalls += processors.Sum(static processor => processor.SocketCalls);
        messages += processors.Sum(static processor => processor.Messages);
        double micros = Parts * partMicros;
        double[] cpuShares = [.. processors.Zip(busyBefore, (one, before) => (one.BusyMicros - before) / micros)];
        LoadTally tally = clients.TakeTally();
        Check.That(cluster.RunUntil(() => clients.InFlight == 0, DrainMicrosMax));
        double requests = tally.LatencyMicros.Count;
        return parts < Parts || tally.P99Micros > plan.P99Micros
            ? null
            : new(plan, requests / micros * 1e6, cpuShares, socketCalls / requests, messages / requests, []);
    }
}
