// One data center fails under load, is declared lost, comes back, and is added again. The run checks that:
//
//   - the failover is refused while the data center is reachable;
//   - no QUORUM write is lost, repeated or split, even if only one survivor had it, and that survivor fails afterward;
//   - the returning nodes refuse clients, also after a restart without any contact to the survivors;
//   - nothing that the lost side wrote or decided after the failover ever reaches the survivors;
//   - two sides that have declared each other lost both report that;
//   - the failback restores the replication factor;
//   - no write is lost when the other data center then fails over and back too;
//   - all replicas end up with the same rows, without the help of anti-entropy.

using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Protocols.Resp;
using Torc.Simulator.Bounds;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Failovers;

internal sealed class FailoverRun(FailoverPlan plan, TwoSites sites, Defect defect)
{
    private const string StrayKey = "written on the lost side";
    private const long SlowPauseMicros = 400_000;

    private readonly SeededRandom _random = sites.Cluster.Random.Fork("failover");
    private readonly ReceiptClients _clients = new(sites);
    private readonly BackgroundClients _background = new(sites);

    private List<SimulatedMachine> Survivors => sites.Survivors;

    private List<SimulatedMachine> Lost => sites.Lost;

    /// <summary>Returns whether the defect can only be exercised by failover runs.</summary>
    public static bool Exercises(Defect defect) => defect is >= Defect.MergeSkipped and <= Defect.FailbackKeepsData;

    public static (bool HasPassed, string Report) Run(ulong seed, Defect defect = Defect.None)
    {
        FailoverPlan plan = FailoverPlan.Draw(seed);
        using var sites = new TwoSites(plan, defect);
        var run = new FailoverRun(plan, sites, defect);
        try
        {
            run.RunPhases();
            return (true, $"seed {seed}: ok, {plan}, {run._clients.Acknowledged} writes in {Seconds()} s");
        }
        catch (InvariantException broken)
        {
            return (false, $"seed {seed}: FAILED, {plan}, at {Seconds()} s: {broken.Message}");
        }

        long Seconds() => sites.Cluster.Queue.NowMicros / 1_000_000;
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
            throw new InvariantException(problem);
    }

    private static MembershipState? StateOf(SimulatedMachine machine) => machine.Host?.Node.View.Membership;

    private void RunPhases()
    {
        _clients.Start();
        _background.Start();
        RunBetween(200_000, 600_000);
        Require(AskForFailover() is not null, "a reachable data center was declared lost");
        BeginOutage();
        FailOver();
        AuditWithoutFirstSurvivor();
        if (plan.Outage >= Outage.Cut)
            ActOnLostSide();
        Reconnect();
        FailBack();
        if (plan.FailsOverTwice)
            LoseOtherSite();
        AuditAtEnd();
        SimulatedMachine[] members = [.. sites.Map.Nodes.Select(sites.Cluster.Machines.Of)];
        if (new BoundsChecker(sites.Cluster.Queue, members, plan.Settings).Run() is { } excess)
            throw new InvariantException(excess.ToString());
    }

    private void RunBetween(long microsMin, long microsMax) => sites.Cluster.Run(_random.Between(microsMin, microsMax));

    private bool IsOutageNoticed() => DataCenterOutage.Unreachable(Survivors[0].Host!.Node.View).Any();

    private string? AskForFailover() => sites.SubmitAndWait(Survivors[0], TwoSites.FailoverAt(Survivors[0], sites.LostName));

    /// <summary>
    /// Cuts off the lost data center. Usually, all survivors but the first are isolated beforehand, so that only one
    /// survivor has the latest writes.
    /// </summary>
    private void BeginOutage()
    {
        if (_random.Chance(0.8))
        {
            sites.Cut(Survivors.Skip(1), sites.Cluster.Machines.All);
            _clients.Targets = [Survivors[0], .. Lost];
            RunBetween(20_000, _random.Chance(0.5) ? 500_000 : 4_000_000);
        }
        foreach (SimulatedMachine machine in Lost)
        {
            sites.Cut([machine], Survivors);
            if (plan.Outage == Outage.PowerLoss)
                machine.LosePower(new CrashOptions { Mode = CrashMode.DropUnsynced });
            RunBetween(1, 20_000);
        }
        _clients.PauseMeanMicros = SlowPauseMicros;
        _clients.Targets = plan.Outage == Outage.Mutual ? Survivors : [.. Survivors, .. Lost];
        sites.Await("the outage is noticed", IsOutageNoticed);
        foreach (SimulatedMachine machine in Survivors.Skip(1).Where(_ => _random.Chance(0.7)))
            Restart(machine); // Drops the messages that are queued on the cut links.
        sites.Heal(Survivors, Survivors);
    }

    private void FailOver()
    {
        bool hasSecondOperator = _random.Chance(0.3);
        sites.Retry("the failover", () =>
        {
            if (hasSecondOperator)
                sites.Submit(Survivors[^1], TwoSites.FailoverAt(Survivors[^1], sites.LostName));
            return sites.Map.Failovers.Id != 0 ? null : AskForFailover();
        });
        if (plan.Outage == Outage.ShortCut)
            sites.Heal(Lost, Survivors);
        if (_random.Chance(0.3))
        {
            RunBetween(1, 300_000);
            Restart(Survivors[_random.Below(Survivors.Count)]);
        }
        sites.Await("the failover ends", () => Survivors.TrueForAll(TwoSites.HasFailedOver));
        Require(sites.Map.Failovers.All.Count == 1, "one failover was recorded twice");
    }

    private void AuditWithoutFirstSurvivor()
    {
        if (plan.ReplicasPerSite > 2)
            Survivors[0].Kill();
        _clients.Audit(Survivors[^1], "after the failover");
        Survivors[0].Start();
        int before = _clients.Acknowledged;
        sites.Await("clients write again", () => _clients.Acknowledged > before + 3 && Survivors[0].Host is not null);
    }

    private void ActOnLostSide()
    {
        if (plan.Outage == Outage.Mutual)
        {
            OperatorRequest request = TwoSites.FailoverAt(Lost[0], TwoSites.NameOf(Survivors[0]));
            sites.Retry("the other side's failover", () => sites.SubmitAndWait(Lost[0], request));
            sites.Await("the other side's failover ends", () => Lost.TrueForAll(TwoSites.HasFailedOver));
        }
        string[][] write = [["TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM"], ["SET", StrayKey, "1"]];
        sites.Retry("a local write", () => sites.Call(Lost[0], write)?[^1] is { IsError: false } ? null : "an error");
        if (plan.Outage == Outage.CutWithOwnMaps)
            DecideOwnMaps();
    }

    /// <summary>Leaves the lost side with a higher epoch than the survivors, and with a node unknown to them.</summary>
    private void DecideOwnMaps()
    {
        ushort[] others = [.. Lost[0].PersistedMap!.Voters.Where(voter => voter % 2 != plan.LostSite)];
        if (2 * others.Length > Lost[0].PersistedMap!.Voters.Count)
            sites.Retry("the recovery of voters", () => sites.SubmitAndWait(Lost[0], new OperatorRequest.RecoverVoters(others)));
        if (plan.LostSite == 1)
            sites.Cluster.AddMachine().Retire(); // the machines alternate between the data centers
        SimulatedMachine added = sites.Cluster.AddMachine();
        added.Seeds = [SimulatedMachine.AddressOf(Lost[0].Id), SimulatedMachine.AddressOf(Survivors[0].Id)];
        Lost.Add(added);
        sites.Cut([added], Survivors);
        sites.Retry("a join on the lost side", () => sites.SubmitAndWait(
            Lost[0], new OperatorRequest.Change(new ChangeRequest.Join(Lost[0].Host!.Node.View.Candidates))));
        sites.Await("the node has joined", () => StateOf(added) == MembershipState.Member);
    }

    private void Reconnect()
    {
        Lost.ForEach(static machine => machine.Start());
        sites.Heal(Lost, Survivors);
        if (plan.Outage == Outage.Mutual)
        {
            sites.Await("both sides report the split", () =>
                Lost.Concat(Survivors).All(static machine => machine.Host!.Node.Control.SplitBrain.OtherSide is not null));
            return;
        }
        sites.Await("the lost nodes are fenced", () => Lost.TrueForAll(one => StateOf(one) == MembershipState.Lost));
        sites.Cut(Lost, Survivors);
        Restart(Lost[^1]);
        foreach (SimulatedMachine machine in Lost)
        {
            RespValue? reply = sites.Call(machine, ["TORC.CONSISTENCY", "READ", "ONE"], ["GET", StrayKey])?[^1];
            Require(reply?.Text == $"UNAVAILABLE {MembershipErrors.Lost}", $"a lost node answered {reply}");
        }
        sites.Heal(Lost, Survivors);
    }

    private void FailBack()
    {
        Require(sites.Map.Nodes.Count == Survivors.Count, "the survivors have adopted a map of the lost side");
        foreach (SimulatedMachine machine in Lost)
        {
            machine.Kill();
            DataCopy? kept = defect == Defect.FailbackKeepsData ? machine.CopyData() with { Map = null } : null;
            machine.Wipe();
            if (kept is not null)
                machine.RestoreData(kept);
            machine.Start();
        }
        _clients.Targets = [.. Survivors, .. Lost];
        sites.FailBack();
        ClusterMap map = sites.Map;
        bool isRestored = map.WantedReplicas.Equals(plan.Settings.Replicas) && !map.Failovers.AwaitingFailback.Any()
            && Enumerable.Range(0, map.PartitionCount).All(one => map.ReplicasOf(one).Length == map.WantedReplicas.Total);
        Require(isRestored, $"the failback has left the replication factor {map.WantedReplicas}");
    }

    private void LoseOtherSite()
    {
        RunBetween(1, 2_000_000);
        sites.SwapRoles();
        _clients.Targets = Survivors;
        Lost.ForEach(static machine => machine.Kill());
        sites.Await("the outage is noticed", IsOutageNoticed);
        sites.Retry("the second failover", AskForFailover);
        sites.Await("the second failover ends", () => Survivors.TrueForAll(
            static machine => machine.Host!.Node.View.Map is { Failovers.All.Count: 2, IsChanging: false }));
        FailBack();
    }

    /// <summary>Replicas are compared first, because the reads of an audit would repair them.</summary>
    private void AuditAtEnd()
    {
        _clients.Stop();
        _background.Stop();
        sites.AwaitAgreement();
        _clients.Audit(Lost[0], "after the failback");
        sites.Retry("a read at ALL", () =>
        {
            RespValue? stray = sites.Call(Survivors[0], ["TORC.CONSISTENCY", "READ", "ALL"], ["GET", StrayKey])?[^1];
            Require(stray is not { IsError: false, IsNull: false }, "a write of the lost side has reached the cluster");
            return stray is { IsNull: true } ? null : $"{stray}";
        });
    }

    private void Restart(SimulatedMachine machine)
    {
        machine.Kill();
        machine.Start();
        sites.Await("the node has restarted", () => machine.Host is not null);
    }
}
