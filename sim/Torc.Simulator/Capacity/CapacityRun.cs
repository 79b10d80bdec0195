using Torc.Base;
using Torc.Core.Topology;
using Torc.Simulator.Autoscaling;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Capacity;

/// <summary>Measures the request rate that the cluster of a <see cref="CapacityPlan"/> handles.</summary>
public static class CapacityRun
{
    private const int BisectionSteps = 7;
    private const int KeysPerNode = 10_000;
    private const int ReadsPerNode = 200;

    /// <summary>Long enough for the nodes to finish starting, and to notice a dead peer.</summary>
    private const long SettlingMicros = 2_000_000;

    private const long JoinMicrosMax = 600_000_000;

    public static CapacityResult Measure(CapacityPlan plan)
    {
        RunSettings settings = LoadedCluster.Calm with
        {
            Nodes = plan.NodesPerJoin > 0 ? CapacityPlan.NodesMin : plan.Nodes,
            Partitions = plan.Partitions,
            LevelMax = plan.Level,
        };
        using var cluster = new LoadedCluster(settings, plan.Costs, plan.Seed);
        while (cluster.Map.Nodes.Count < plan.Nodes)
            AddNodes(cluster, Math.Min(plan.NodesPerJoin, plan.Nodes - cluster.Map.Nodes.Count));
        if (plan.IsRebalanced)
            cluster.Change(new ChangeRequest.Rebalance());

        LoadShape shape = DayPlan.Shape with
        {
            Keys = plan.Keys ?? (KeysPerNode * plan.Nodes),
            GoesToOwner = plan.GoesToOwner,
        };
        var clients = new LoadClients(cluster, shape);
        SimulatedMachine? victim = plan.HasNodeDown ? cluster.Machines.All[^1] : null;
        victim?.Kill();
        cluster.Run(SettlingMicros);
        clients.RefreshSlots();
        // An upper bound for the search: even if socket calls were free, each request would cost one command, and two
        // messages to read from another replica.
        double high = plan.Nodes * 1e6 / (plan.Costs.CommandMicros + (2 * plan.Costs.MessageMicros));
        CapacityResult result = Bisect(new CapacityTrial(plan, cluster, clients), high) ?? new(plan, 0, [0], 0, 0, []);
        victim?.Start();
        return result with { WrongReads = clients.StopAndCheck(readsAtOnce: ReadsPerNode * plan.Nodes) };
    }

    /// <summary>The result of the highest rate that met the latency bound, if any did.</summary>
    private static CapacityResult? Bisect(CapacityTrial trial, double high)
    {
        CapacityResult? best = null;
        RateSearch.Bisect(0, high, BisectionSteps, rate =>
        {
            CapacityResult? met = trial.Run(rate);
            best = met ?? best;
            return met is not null;
        });
        return best;
    }

    private static void AddNodes(LoadedCluster cluster, int count)
    {
        for (int added = 0; added < count; added++)
            cluster.AddMachine();
        NodeHost host = cluster.Machines.All[0].Host!;
        Check.That(cluster.RunUntil(() => host.Node.View.Candidates.Length == count, JoinMicrosMax));
        cluster.Change(new ChangeRequest.Join(host.Node.View.Candidates));
    }
}
