using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Topology;
using Torc.Node.Cluster.Control;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Node.Cluster.Control;

public sealed class OperatorRequestTests
{
    [Fact]
    public void A_change_is_planned_again_only_if_the_map_has_changed()
    {
        ClusterMap map = Planner.Create(SampleCluster.Nodes(4), 16, 3, [], out _);
        ClusterMap newer = ClusterMapDraft.SuccessorOf(map).ToMap();
        var leave = new ChangeRequest.Leave([3]);
        PlacementPlan plan = ChangePlanner.Plan(map, leave);
        var change = new OperatorRequest.Change(leave) { ShownPlan = (map, plan) };

        change.PlanFor(map).ShouldBeSameAs(plan);
        change.PlanFor(newer).FirstMap!.Epoch.ShouldBe(newer.Epoch + 1);
    }
}
