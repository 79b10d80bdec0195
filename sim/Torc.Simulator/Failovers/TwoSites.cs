using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Loads;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Failovers;

/// <summary>
/// A simulated cluster in two data centers, with helpers for an operator's actions. Waits throw if they time out.
/// </summary>
internal sealed class TwoSites : IDisposable
{
    private const long TimeoutMicros = 90_000_000, ReplyMicrosMax = 10_000_000, ComparisonMicros = 1_000_000;
    private const int OperatorClient = 100;

    private readonly HashSet<(int From, int To)> _cuts = [];
    private long _requests;

    public TwoSites(FailoverPlan plan, Defect defect = Defect.None)
    {
        Cluster = new LoadedCluster(plan.Settings, costs: null, plan.Seed, defect: defect);
        Lost = [.. Cluster.Machines.All.Where(machine => machine.Id % 2 == plan.LostSite)];
        Survivors = [.. Cluster.Machines.All.Except(Lost)];
        foreach ((int from, int to) in Links(Lost, Survivors))
            Cluster.Callers.Network.SetExtraDelay(from, to, plan.DelayMicros);
    }

    public LoadedCluster Cluster { get; }

    /// <summary>The machines of the data center that is going to be declared lost.</summary>
    public List<SimulatedMachine> Lost { get; private set; }

    public List<SimulatedMachine> Survivors { get; private set; }

    public string LostName => NameOf(Lost[0]);

    /// <summary>The map of the first survivor.</summary>
    public ClusterMap Map => Survivors[0].PersistedMap!;

    /// <summary>The machines in <see cref="Map"/>. The lost side may have decided maps with higher epochs.</summary>
    private IEnumerable<SimulatedMachine> Members => Map.Nodes.Select(Cluster.Machines.Of);

    public static string NameOf(SimulatedMachine machine) => SimulatedMachine.DataCenterOf(machine.Id, dataCenters: 2);

    public static bool HasFailedOver(SimulatedMachine machine) =>
        machine.Host?.Node.View.Map is { Failovers.Id: not 0, IsChanging: false };

    public void Cut(IEnumerable<SimulatedMachine> some, IEnumerable<SimulatedMachine> others)
    {
        foreach ((int from, int to) in Links(some, others).Where(_cuts.Add))
            Cluster.Callers.Network.Cut(from, to);
    }

    public void Heal(IEnumerable<SimulatedMachine> some, IEnumerable<SimulatedMachine> others)
    {
        foreach ((int from, int to) in Links(some, others).Where(_cuts.Remove))
            Cluster.Callers.Network.Heal(from, to);
    }

    public void Await(string what, Func<bool> condition)
    {
        if (!Cluster.RunUntil(condition, TimeoutMicros))
            throw new InvariantException($"timed out waiting until {what}");
    }

    /// <summary>Repeats an attempt until it returns null instead of an error message.</summary>
    public void Retry(string what, Func<string?> attempt, long pauseMicros = 50_000)
    {
        long deadline = Cluster.Queue.NowMicros + TimeoutMicros;
        while (attempt() is { } problem)
        {
            if (Cluster.Queue.NowMicros > deadline)
                throw new InvariantException($"{what} keeps failing: {problem}");
            Cluster.Run(pauseMicros);
        }
    }

    /// <summary>Sends commands over a new connection, and returns their replies, or null if there are none.</summary>
    public RespValue[]? Call(SimulatedMachine machine, params string[][] commands)
    {
        var caller = new Caller(Cluster.Callers, OperatorClient, Cluster.Random);
        RespValue[]? replies = null;
        bool hasEnded = false;
        caller.ConnectTo(machine, ReplyMicrosMax, () => caller.Call(commands, ReplyMicrosMax, End), () => End(null));
        Await("the call ends", () => hasEnded);
        caller.Disconnect();
        return replies;

        void End(RespValue[]? received) => (replies, hasEnded) = (received, true);
    }

    /// <summary>Submits an operator request to a node, without waiting for the outcome.</summary>
    public void Submit(SimulatedMachine machine, OperatorRequest operation)
    {
        var request = new ClusterRequest(++_requests, operation);
        machine.Host!.ControlTurn((control, outbox) => control.Submit(request, machine.Host.Now, outbox));
    }

    /// <summary>
    /// Submits an operator request and waits for the decision. Returns the reason for a refusal, or null on success.
    /// </summary>
    public string? SubmitAndWait(SimulatedMachine machine, OperatorRequest operation)
    {
        Submit(machine, operation);
        Await("the request is decided", () => Report().State != ClusterRequestState.Deciding);
        return Report().State == ClusterRequestState.Refused ? Report().Text : null;

        ClusterRequestReport Report() => machine.Host!.Node.Control.Requests.Single(one => one.Number == _requests);
    }

    public static OperatorRequest.FailOver FailoverAt(SimulatedMachine machine, string lost, bool isForced = false) =>
        new(map => DataCenterOutage.PlanFailover(machine.Host!.Node, map, lost, isForced));

    /// <summary>Waits until the lost machines ask to join, and then until they have their replicas.</summary>
    public void FailBack()
    {
        Await("the returning nodes ask to join", () => Survivors[0].Host?.Node.View.Candidates.Length == Lost.Count);
        var request = new ChangeRequest.Failback(LostName, Survivors[0].Host!.Node.View.Candidates);
        Retry("the failback", () => SubmitAndWait(Survivors[0], new OperatorRequest.Change(request)));
        Await("the failback ends", () => !Map.IsChanging && Cluster.Machines.AreInSync(Map));
    }

    /// <summary>Makes the data center that has survived the one that is going to be declared lost.</summary>
    public void SwapRoles() => (Lost, Survivors) = (Survivors, Lost);

    /// <summary>Waits until all replicas have the same rows, and no key is locked. The load must have ended.</summary>
    public void AwaitAgreement()
    {
        Retry("the comparison of replicas", () => Differences().FirstOrDefault()?.ToString(), ComparisonMicros);
        Await("all transactions have ended", () => Members
            .SelectMany(static machine => machine.Host!.Node.Shards).All(static shard => shard.Commits.Parts.IsEmpty));
    }

    public void Dispose() => Cluster.Dispose();

    private IEnumerable<Violation> Differences() => AgreementChecker.Check(
        Cluster.CollectRows(Members),
        partition => [.. Map.ReplicasOf(partition).ToArray().Select(static id => (int)id)]);

    private static IEnumerable<(int From, int To)> Links(
        IEnumerable<SimulatedMachine> some, IEnumerable<SimulatedMachine> others) =>
        from one in some.Select(static machine => ClusterContext.PeerAddress(machine.Id))
        from other in others.Select(static machine => ClusterContext.PeerAddress(machine.Id))
        where one != other
        from link in new[] { (one, other), (other, one) }
        select link;
}
