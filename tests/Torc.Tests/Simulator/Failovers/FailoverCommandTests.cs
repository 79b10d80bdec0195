using Torc.Node.Cluster.Control;
using Torc.Services.Health;
using Torc.Simulator.Cluster;
using Torc.Simulator.Failovers;

namespace Torc.Tests.Simulator.Failovers;

/// <summary>
/// Tests failover and failback between two simulated data centers (sites). The even-numbered nodes are in dc0, the site
/// that is lost. It has the majority of the voters, the nodes that agree on the cluster map. After a failover, its
/// nodes are fenced: the survivors refuse them permanently.
/// </summary>
public sealed class FailoverCommandTests : IDisposable
{
    private readonly TwoSites _sites = new(new FailoverPlan(Seed: 1));

    private ClusterView View => _sites.Survivors[0].Host!.Node.View;

    public void Dispose() => _sites.Dispose();

    [Fact]
    public void Errors_and_health_findings_guide_the_operator_from_outage_to_failback()
    {
        string[] commands =
            ["HSET h f v", "LPUSH l x", "EVAL redis.call('INCR',KEYS[1]) 1 n", "MULTI;INCR a;DEL b;EXEC"];
        Call("TORC.CLUSTER FAILOVER dc0 FORCE").ShouldContain("still reachable (node 0, node 2, node 4)");
        Call("TORC.CLUSTER FAILOVER mars").ShouldContain("The data centers are dc0, dc1");
        Call("TORC.CLUSTER FAILOVER dc0 NOW").ShouldContain("no valid change");
        Call("TORC.CLUSTER FAILBACK dc0").ShouldContain("not declared lost");
        Kill([.. _sites.Lost]);
        foreach (string command in commands)
        {
            Call($"TORC.CONSISTENCY READ LOCAL_QUORUM WRITE LOCAL_QUORUM;{command}").ShouldMatch(
                "^UNAVAILABLE .*majority of all replicas.*dc0 is unreachable.*torc failover --lost dc0");
        }
        Advice().ShouldHaveSingleItem().ShouldContain("torc failover --lost dc0");

        FailOver("dc0");

        commands.Select(Call).ShouldAllBe(error => error == "");
        Advice().ShouldHaveSingleItem().ShouldContain("torc failback dc0");
        Call("TORC.CLUSTER FAILBACK dc0").ShouldContain("0 of at least 3");
        Call("TORC.CLUSTER FAILBACK dc0 FORGET").ShouldBeEmpty();
        _sites.Await("the finding is gone", () => !Advice().Any());
        _sites.Lost[0].Start();
        AwaitFenced(_sites.Lost[0]);
    }

    [Fact]
    public void A_survivor_that_dies_during_the_failover_can_be_dropped_only_with_FORCE()
    {
        SimulatedMachine victim = _sites.Survivors[^1];
        Call("SET k v").ShouldBeEmpty();
        Kill([.. _sites.Lost]);
        _sites.Submit(_sites.Survivors[0], TwoSites.FailoverAt(_sites.Survivors[0], "dc0"));
        Kill(victim);
        _sites.Survivors.Remove(victim);

        Call("GET k").ShouldContain("the failover from data center dc0 is in progress");
        _sites.SubmitAndWait(_sites.Survivors[0], new OperatorRequest.Cancel())!.ShouldContain("cannot be canceled");
        Call("TORC.CLUSTER FAILOVER dc0").ShouldMatch("down too .node 5.*QUORUM writes may be lost.*--force");
        FailOver("dc0 FORCE");

        _sites.Call(_sites.Survivors[0], ["GET", "k"])![0].Text.ShouldBe("v");
        _sites.Map.Failovers.AwaitingFailback.ShouldHaveSingleItem().Replicas.ShouldBe(3);
        victim.Start();
        AwaitFenced(victim);
    }

    [Fact]
    public void A_survivor_that_has_lost_its_disk_needs_force_and_then_votes_again()
    {
        SimulatedMachine wiped = _sites.Survivors[1];
        Kill([.. _sites.Lost]);
        wiped.Wipe();
        wiped.Start();
        _sites.Await("it is back", () => View.PeerOf(3) is { MapEpoch: > 0 } peer && peer.Node.Birth == wiped.Birth);

        Call("TORC.CLUSTER FAILOVER dc0").ShouldContain("QUORUM writes may be lost");
        FailOver("dc0 FORCE");

        _sites.Map.Voters.ShouldBe([1, 3, 5]);
        _sites.Await("it is in sync", () => _sites.Cluster.Machines.AreInSync(_sites.Map));
    }

    [Fact]
    public void A_wiped_survivor_that_reaches_only_the_lost_site_waits_for_its_own_site()
    {
        SimulatedMachine wiped = WipeSurvivorNextToLostSite();
        _sites.Cluster.Run(micros: 5_000_000);

        _sites.Call(_sites.Lost[0], ["GET", "k"])![0].Text.ShouldStartWith("UNAVAILABLE");
        _sites.Heal([wiped], _sites.Survivors);

        _sites.Await("it is readmitted", () => _sites.Map.HasMember((ushort)wiped.Id, wiped.Birth));
        _sites.Call(wiped, ["GET", "k"])![0].Text.ShouldBe("new");
        AwaitFenced(_sites.Lost[0]);
    }

    [Fact]
    public void A_wiped_survivor_that_has_joined_the_lost_site_is_fenced_with_it()
    {
        SimulatedMachine wiped = WipeSurvivorNextToLostSite();
        _sites.Await("it stops waiting", () => wiped.Host?.Node.View.Map is not null);

        _sites.Heal([wiped], _sites.Survivors);

        AwaitFenced(wiped);
        _sites.Call(_sites.Survivors[0], ["GET", "k"])![0].Text.ShouldBe("new");
    }

    [Fact]
    public void A_restarted_lost_site_serves_no_client_until_it_is_fenced_and_keeps_its_ACL_users()
    {
        Call("ACL SETUSER ada on >secret +ping").ShouldBeEmpty();
        Kill([.. _sites.Lost]);
        FailOver("dc0");
        _sites.Cut(_sites.Lost, _sites.Survivors);
        _sites.Lost.ForEach(machine => machine.Start());
        _sites.Cluster.Run(micros: 1_000_000);
        _sites.Heal(_sites.Lost, _sites.Survivors);
        NodeHost host = _sites.Lost[0].Host!;

        _sites.Await("it serves", () => host.Node.Control.PauseRecovery.MayServe(host.Now.MonotonicMicros));

        host.Node.View.Membership.ShouldBe(MembershipState.Lost);
        _sites.Lost[0].Kill();
        _sites.Lost[0].Start();
        AwaitFenced(_sites.Lost[0]);
        _sites.Call(_sites.Lost[0], ["AUTH", "ada", "secret"])![0].Text.ShouldBe("OK");
    }

    /// <summary>The only survivor was started with seeds, so it does not know the cluster's first nodes.</summary>
    [Fact]
    public void A_first_node_can_fail_back_to_machines_that_have_replaced_the_other_site()
    {
        using var sites = new TwoSites(new FailoverPlan(Seed: 1) { NodesPerSite = 1, ReplicasPerSite = 1 });
        SimulatedMachine replaced = sites.Lost[0], first = sites.Survivors[0];
        Lose(replaced, survivor: first);
        sites.Lost[0] = sites.Cluster.AddMachine();
        sites.FailBack();
        sites.SwapRoles();
        Lose(first, sites.Survivors[0]);

        first.Wipe();
        first.Seeds = [SimulatedMachine.AddressOf(replaced.Id)]; // keeps its list of first nodes
        first.Start();
        sites.FailBack();

        sites.Map.Nodes.Count.ShouldBe(2);

        void Lose(SimulatedMachine lost, SimulatedMachine survivor)
        {
            lost.Kill();
            OperatorRequest request = TwoSites.FailoverAt(survivor, sites.LostName);
            sites.Retry("the failover", () => sites.SubmitAndWait(survivor, request));
            sites.Await("it ends", () => sites.Map is { Nodes.Count: 1, IsChanging: false });
        }
    }

    [Fact]
    public void A_site_that_has_failed_back_can_take_over_from_the_other_site()
    {
        Call("SET k v").ShouldBeEmpty();
        Kill([.. _sites.Lost]);
        FailOver("dc0");
        _sites.Lost.ForEach(machine => machine.Wipe());
        _sites.Lost.ForEach(machine => machine.Start());
        _sites.FailBack();
        SimulatedMachine returned = _sites.Lost[0];

        _sites.Survivors.ForEach(machine => machine.Kill());
        _sites.Retry("the failover", () => _sites.SubmitAndWait(returned, TwoSites.FailoverAt(returned, "dc1")));
        _sites.Await("it ends", () => returned.PersistedMap is { Nodes.Count: 3 });

        _sites.Call(returned, ["GET", "k"])![0].Text.ShouldBe("v");
        _sites.Survivors[0].Start();
        AwaitFenced(_sites.Survivors[0]);
    }

    [Fact]
    public void A_canceled_failback_is_reported_as_unfinished_until_it_is_repeated()
    {
        Kill([.. _sites.Lost]);
        FailOver("dc0");
        _sites.Lost.ForEach(machine => machine.Wipe());
        _sites.Lost.ForEach(machine => machine.Start());
        _sites.Await("the nodes ask to join", () => View.Candidates.Length == 3);
        Call("TORC.CLUSTER FAILBACK dc0").ShouldBeEmpty();
        _sites.Await("the failback starts", () => View.Map!.IsChanging);
        _sites.SubmitAndWait(_sites.Survivors[0], new OperatorRequest.Cancel()).ShouldBeNull();
        _sites.Await("it is canceled", () => !View.Map!.IsChanging && View.Candidates.IsEmpty);

        State().ShouldBe("unfinished");
        Call("TORC.CLUSTER FAILBACK dc0").ShouldBeEmpty();
        _sites.Await("it resumes", () => View.Map!.IsChanging);
        _sites.Await("it ends", () => !View.Map!.IsChanging);

        State().ShouldBe("returned");

        string State() =>
            _sites.Call(_sites.Survivors[0], ["TORC.CLUSTER", "STATUS"])![0]["failovers"]!.Items[0].Items[1].Text;
    }

    [Fact]
    public void An_active_active_database_accepts_local_writes_in_an_outage_and_LPUSH_after_failover()
    {
        Call("TORC.CLUSTER POLICY 0 active-active").ShouldBeEmpty();
        Kill([.. _sites.Lost]);
        Call("TORC.CONSISTENCY RESET;HSET h f v").ShouldBeEmpty();
        Call("TORC.CONSISTENCY RESET;LPUSH l x").ShouldMatch("active-active.*torc failover --lost dc0");

        FailOver("dc0");

        Call("TORC.CONSISTENCY RESET;LPUSH l x").ShouldBeEmpty();
        Call("TORC.CONSISTENCY RESET;EVAL redis.call('HSET',KEYS[1],'g',1) 1 h").ShouldBeEmpty();
        _sites.Lost.ForEach(machine => machine.Wipe());
        _sites.Lost.ForEach(machine => machine.Start());
        _sites.FailBack();
        _sites.Call(_sites.Lost[0], ["TORC.CONSISTENCY", "RESET"], ["HLEN", "h"])![1].Integer.ShouldBe(2);
    }

    /// <summary>
    /// Fails over, and then wipes and returns a survivor that can reach only the lost site, which does not know of the
    /// failover.
    /// </summary>
    private SimulatedMachine WipeSurvivorNextToLostSite()
    {
        Call("SET k old").ShouldBeEmpty();
        _sites.Cut(_sites.Lost, _sites.Survivors);
        Kill([.. _sites.Lost]);
        _sites.Lost.ForEach(machine => machine.Start());
        FailOver("dc0");
        Call("SET k new").ShouldBeEmpty();
        SimulatedMachine wiped = _sites.Survivors[^1];
        wiped.Wipe();
        _sites.Cut([wiped], _sites.Survivors);
        // Let the old connections time out. Otherwise the cluster maps queued in them would reveal the failover to the
        // lost site.
        _sites.Cluster.Run(micros: 5_000_000);
        _sites.Heal([wiped], _sites.Lost);
        wiped.Start();
        return wiped;
    }

    /// <summary>
    /// Runs commands that are separated by semicolons, and returns the last command's error, or an empty string.
    /// </summary>
    private string Call(string commands) =>
        _sites.Call(_sites.Survivors[0], [.. commands.Split(';').Select(command => command.Split(' '))])![^1]
            is { IsError: true } error ? error.Text : "";

    private IEnumerable<string> Advice() =>
        DataCenterFindings.Of(ClusterSummaries.Of(View, _ => true)!).Select(finding => finding.Advice);

    private void Kill(params SimulatedMachine[] machines)
    {
        Array.ForEach(machines, machine => machine.Kill());
        _sites.Await("they count as dead", () => !machines.Any(machine => View.IsAlive((ushort)machine.Id)));
    }

    private void FailOver(string arguments)
    {
        Call($"TORC.CLUSTER FAILOVER {arguments}").ShouldBeEmpty();
        _sites.Await("the failover ends", () => _sites.Survivors.TrueForAll(TwoSites.HasFailedOver));
    }

    private void AwaitFenced(SimulatedMachine machine) =>
        _sites.Await("it is fenced", () => machine.Host?.Node.View.Membership == MembershipState.Lost);
}
