using Torc.Base;
using Torc.Core.Changes;
using Torc.Node.Cluster.Control;
using Torc.Simulator.Cluster;
using Torc.Simulator.Days;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Capacity;

/// <summary>Measures the request rate that the cluster of a <see cref="CapacityPlan"/> handles.</summary>
public static class CapacityRun
{
    /// <summary>The upper end of the search, about twice what a node handles.</summary>
    private const double PerSecondPerNodeMax = 64;

    private const int BisectionSteps = 8;
    private const long JoinMicrosMax = 600_000_000;

    public static CapacityResult Measure(CapacityPlan plan)
    {
        DayPlan day = DayPlan.Whole;
        RunSettings settings = day.SettingsOf(plan.NodesPerJoin > 0 ? CapacityPlan.NodesMin : plan.Nodes) with
        {
            Partitions = plan.Partitions,
            LevelMax = plan.Level,
        };
        using var cluster = new LoadedCluster(settings, day.Costs, plan.Seed);
        while (cluster.Map.Nodes.Count < plan.Nodes)
            AddNodes(cluster, Math.Min(plan.NodesPerJoin, plan.Nodes - cluster.Map.Nodes.Count));
        if (plan.IsRebalanced)
            cluster.Change(new ChangeRequest.Rebalance());

        LoadShape shape = DayPlan.Shape with { Keys = plan.Keys, GoesToOwner = plan.GoesToOwner };
        double high = PerSecondPerNodeMax * plan.Nodes;
        var trial = new CapacityTrial(cluster, shape, plan.TrialRequests, high);
        SimulatedMachine? victim = plan.HasNodeDown ? cluster.Machines.All[^1] : null;
        victim?.Kill();
        (double met, double missed) = trial.Bisect(0, high, BisectionSteps, day.GoalMs);
        CapacityResult result = Profile(plan, cluster, trial, met > 0 ? met : missed) with { PerSecond = met };
        victim?.Start();
        return result with { WrongReads = trial.Clients.StopAndCheck() };
    }

    /// <summary>Measures what the running nodes spend their time on at a rate.</summary>
    private static CapacityResult Profile(CapacityPlan plan, LoadedCluster cluster, CapacityTrial trial, double rate)
    {
        long micros = trial.WarmUp(rate);
        IReadOnlyList<SimulatedProcessor> processors = cluster.Processors;
        long socketCalls = -processors.Sum(static processor => processor.SocketCalls);
        long messages = -processors.Sum(static processor => processor.Messages);
        double[] cpuShares = cluster.MeasureProcessors(micros);
        socketCalls += processors.Sum(static processor => processor.SocketCalls);
        messages += processors.Sum(static processor => processor.Messages);
        double requests = trial.Clients.TakeTally().LatencyMicros.Count;
        return new CapacityResult(plan, rate, cpuShares, socketCalls / requests, messages / requests, []);
    }

    private static void AddNodes(LoadedCluster cluster, int count)
    {
        SimulatedMachine[] added = [.. Enumerable.Range(0, count).Select(_ => cluster.AddMachine())];
        NodeHost host = cluster.Machines.All[0].Host!;
        Check.That(cluster.RunUntil(() => host.Node.View.Candidates.Length == count, JoinMicrosMax));
        var join = new OperatorRequest.Change(new ChangeRequest.Join(host.Node.View.Candidates));
        host.ControlTurn((control, outbox) => control.Ask(new ClusterRequest(added[0].Id, join), host.Now, outbox));
        Check.That(cluster.RunUntil(
            () => added.All(cluster.Machines.IsMember) && !cluster.Map.IsChanging && cluster.IsWhole, JoinMicrosMax));
    }
}
