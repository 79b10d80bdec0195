using Torc.Base;
using Torc.Core.Healing;
using Torc.Core.Maps;
using Torc.Core.Placement;
using Torc.Core.Scaling;
using Torc.Core.Topology;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Healing;

/// <summary>
/// Tests how the cluster map is corrected when node 0, which joined in rack A, has restarted in rack B.
/// </summary>
public sealed class RackCorrectionTests
{
    private const int Partitions = 64;
    private static readonly NodeInfo Moved = SampleCluster.Node(0, rack: "B");

    [Theory]
    [InlineData("ABC", 2)]
    [InlineData("AABC", 3)]
    [InlineData("AABBC", 3)]
    [InlineData("AABBCCC", 3)]
    public void The_replicas_are_spread_over_the_actual_racks(string racks, int racksPerPartition)
    {
        ClusterMap first = Plan(MapOf(racks)).ShouldNotBeNull();

        first.NodeOf(0)!.Rack.ShouldBe("B");
        for (int partition = 0; partition < Partitions; partition++)
        {
            ushort[] replicas = first.MoveOf(partition)?.Replicas.ToArray() ?? first.ReplicasOf(partition).ToArray();
            replicas.DistinctBy(node => first.NodeOf(node)!.Rack).Count().ShouldBe(racksPerPartition);
        }
    }

    [Fact]
    public void A_node_does_not_open_a_new_rack_if_it_would_have_to_store_far_more_than_the_others()
    {
        Plan(MapOf("AAAAAAAAA")).ShouldBeNull();
        Plan(MapOf("AAA")).ShouldNotBeNull();
    }

    [Fact]
    public void A_canceled_move_is_not_proposed_again() =>
        Plan(ChangeSteps.Cancel(Plan(MapOf("AABC"))!)).ShouldBeNull();

    [Fact]
    public void The_move_waits_for_a_healthy_and_idle_cluster()
    {
        ClusterMap map = MapOf("AABC");

        Plan(map, static member => member with { IsAlive = member.Id != 2 }).ShouldBeNull();
        Plan(map, static member => member with { IsInSync = member.Id != 0 }).ShouldBeNull();
        Plan(map, static member => member with { IsFull = member.Id == 1 }).ShouldBeNull();
        Plan(ChangePlanner.Plan(map, new ChangeRequest.Weight(1, 3)).FirstMap!).ShouldBeNull();
        Plan(ScalingSteps.NextMapWith(map, ScalingState.Of(map) with { Task = ScalingTask.MovingWeight })).ShouldBeNull();
        Plan(ChangeSteps.Readmit(map, 0, birth: 4711)).ShouldBeNull();
    }

    private static ClusterMap MapOf(string racks) => Planner.Create(
        [.. racks.Select(static (rack, id) => SampleCluster.Node(id, rack: $"{rack}"))],
        Partitions, 3, SampleCluster.Keyspaces, out _);

    private static ClusterMap? Plan(ClusterMap map, Func<MemberSnapshot, MemberSnapshot>? alter = null)
    {
        IEnumerable<MemberSnapshot> members = map.Nodes
            .Select(static node => new MemberSnapshot(node.Id, new NodeLoad(), true, true, HasProvisioner: false))
            .Select(alter ?? (static member => member));
        return RackCorrection.Plan(new ClusterSnapshot(map, [.. members], [], new Instant(0, wallMs: 0)), Moved);
    }
}
