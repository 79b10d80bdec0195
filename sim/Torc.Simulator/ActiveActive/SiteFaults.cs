using Torc.Base;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Simulator.Loads;
using Torc.Simulator.Network;

namespace Torc.Simulator.ActiveActive;

/// <summary>An interval during which a site was cut off from the others, or had an internal fault.</summary>
internal readonly record struct Outage(int Site, long FromMicros, long UntilMicros);

/// <summary>
/// Schedules network partitions (cuts) between sites, and faults of single nodes and links within a site.
/// </summary>
internal sealed class SiteFaults(LoadedCluster cluster, int sites, SeededRandom random)
{
    private bool _hasWiped;

    public List<Outage> Cuts { get; } = [];

    public List<Outage> LocalFaults { get; } = [];

    public void SetDistance(long oneWayMicros)
    {
        foreach ((int from, int to) in Enumerable.Range(0, sites).SelectMany(LinksFrom))
            cluster.Callers.Network.SetExtraDelay(from, to, oneWayMicros);
    }

    /// <summary>
    /// Schedules the faults of a run. Only one site gets internal faults, so the others must serve their clients
    /// throughout.
    /// </summary>
    public void Schedule(long untilMicros)
    {
        foreach ((long from, long until) in Intervals(untilMicros, microsMax: 5_000_000))
        {
            var cut = new Outage(random.Below(sites), from, until);
            Cuts.Add(cut);
            bool isOneWay = random.Chance(0.2);
            foreach ((int near, int far) in LinksFrom(cut.Site))
                CutLink(near, far, cut, isOneWay);
        }
        if (random.Chance(0.25))
            return;
        int site = random.Below(sites);
        foreach ((long from, long until) in Intervals(untilMicros, microsMax: 900_000))
            AddLocalFault(new Outage(site, from, until));
    }

    private void AddLocalFault(Outage outage)
    {
        SimulatedMachine[] machines = [.. cluster.Machines.All.Where(machine => machine.Id % sites == outage.Site)];
        int index = random.Below(machines.Length);
        SimulatedMachine victim = machines[index];
        LocalFaults.Add(outage);
        switch (random.Below(machines.Length > 1 ? 8 : 3))
        {
            case 0:
                During(outage, victim.Kill, victim.Start);
                break;
            case 1:
                During(outage, () => victim.LosePower(new CrashOptions()), victim.Start);
                break;
            case 2:
                During(outage, victim.Pause, victim.Resume);
                break;
            case 3 when !_hasWiped && cluster.Map.ReplicasPerPartition == 3 * sites:
                _hasWiped = true;
                During(outage, victim.Wipe, victim.Start);
                break;
            default: // two nodes now coordinate the same keys
                int peer = machines[(index + 1) % machines.Length].Id;
                if (random.Chance(0.8))
                    cluster.Queue.At(outage.FromMicros, ClusterContext.Label(peer), () => Disconnect(victim.Id, peer));
                CutLink(victim.Id, peer, outage, random.Chance(0.5));
                break;
        }
    }

    private void Disconnect(int one, int other)
    {
        SimulatedNetwork network = cluster.Callers.Network;
        network.OpenEnds.Where(end => end.Host == one && end.RemoteHost == other).ToList().ForEach(network.Break);
    }

    private void CutLink(int from, int to, Outage outage, bool isOneWay)
    {
        During(outage, () => cluster.Callers.Network.Cut(from, to), () => cluster.Callers.Network.Heal(from, to));
        if (!isOneWay)
            CutLink(to, from, outage, isOneWay: true);
    }

    private void During(Outage outage, Action begin, Action end)
    {
        cluster.Queue.At(outage.FromMicros, ClusterContext.Label(outage.Site), begin);
        cluster.Queue.At(outage.UntilMicros, ClusterContext.Label(outage.Site), end);
    }

    /// <summary>
    /// Generates fault intervals. Each begins just after the clients have sent a burst of calls, while those calls are
    /// in progress.
    /// </summary>
    private IEnumerable<(long From, long Until)> Intervals(long untilMicros, long microsMax)
    {
        for (long now = cluster.Queue.NowMicros; ;)
        {
            long from = now + random.Between(microsMax / 3, microsMax);
            from += random.Between(0, 10_000) - (from % SiteClient.BurstIntervalMicros);
            if (from >= untilMicros)
                yield break;
            now = Math.Min(untilMicros, from + random.Between(microsMax / 20, microsMax));
            yield return (from, now);
        }
    }

    private IEnumerable<(int Near, int Far)> LinksFrom(int site) =>
        from near in cluster.Machines.All
        from far in cluster.Machines.All
        where near.Id % sites == site && far.Id % sites != site
        select (near.Id, far.Id);
}
