using Torc.Simulator.Runs;
using Torc.Simulator.SickNodes;

namespace Torc.Tests.Simulator.Runs;

public sealed class SickNodeRunTests
{
    [Theory]
    [InlineData(SickNodeFault.Distant, SharedLoad.Pushes)]
    [InlineData(SickNodeFault.Distant, SharedLoad.Scripts)]
    [InlineData(SickNodeFault.SlowDisk, SharedLoad.Locks)]
    [InlineData(SickNodeFault.HungDisk, SharedLoad.Strings)]
    [InlineData(SickNodeFault.HungDisk, SharedLoad.LargeJobs)]
    [Trait("Category", "Long")]
    public void A_sick_node_costs_other_clients_no_more_than_a_dead_one(SickNodeFault fault, SharedLoad load)
    {
        SickNodeResult result = SickNodeRun.Run(new SickNodePlan(Seed: 1, fault, load));

        result.Violations.ShouldBeEmpty(result.Report());
    }

    /// <summary>With this seed, an INCR races with a SET just before the node reports that it is distant.</summary>
    [Fact]
    [Trait("Category", "Long")]
    public void A_race_does_not_wait_for_a_distant_node_that_has_not_reported_its_sickness()
    {
        SickNodeResult result = SickNodeRun.Run(SickNodePlan.Draw(1156));

        result.Violations.ShouldBeEmpty(result.Report());
    }

    /// <summary>Two of five nodes forward each key's SETs, and combine the answers of its replicas.</summary>
    [Theory]
    [InlineData(183, SickNodeFault.HungDisk, 2, 1)]
    [InlineData(186, SickNodeFault.HungDisk, 2, 1)]
    [InlineData(187, SickNodeFault.Frozen, 1, 4)]
    [InlineData(364, SickNodeFault.Distant, 1, 3)]
    [InlineData(1112, SickNodeFault.Distant, 2, 1)]
    [InlineData(1216, SickNodeFault.Distant, 2, 1)]
    [Trait("Category", "Long")]
    public void Racing_SETs_on_five_nodes_do_not_wait_for_a_sick_node(
        ulong seed, SickNodeFault fault, int shards, int sickNode)
    {
        SickNodeResult result = SickNodeRun.Run(
            new SickNodePlan(seed, fault, SharedLoad.Strings) { Nodes = 5, Shards = shards, SickNode = sickNode });

        result.Violations.ShouldBeEmpty(result.Report());
    }

    [Theory]
    [InlineData(SickNodeFault.Distant)]
    [InlineData(SickNodeFault.HungDisk)]
    public void The_defect_of_an_unreported_sickness_is_caught(SickNodeFault fault)
    {
        var plan = new SickNodePlan(Seed: 1, fault, SharedLoad.Pushes) { Defect = Defect.SicknessNotReported };

        SickNodeRun.Run(plan).Violations.ShouldContain(static violation => violation.What.Contains("other node"));
    }
}
