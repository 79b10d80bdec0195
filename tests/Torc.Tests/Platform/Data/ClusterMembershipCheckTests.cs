using Torc.Base;
using Torc.Core.Placement;
using Torc.Platform.Data;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Platform.Data;

/// <summary>
/// Tests the startup check that compares <c>--first-nodes</c>, the founding members of a cluster, with the list that is
/// stored in the data directory.
/// </summary>
public class ClusterMembershipCheckTests
{
    [Theory]
    [InlineData("a:1", 1, "a:2", null)] // another port
    [InlineData("a:1", 1, "b:1", null)] // another host
    [InlineData("a:1", 1, "", null)] // The node is now started with --seeds instead of --first-nodes.
    [InlineData("a:1", 1, "a:1,b:1", "member count never exceeded 1, but --first-nodes lists 2")]
    [InlineData("a:1,b:1,c:1", 3, "a:1,b:1,d:1", null)] // One node was replaced.
    [InlineData("a:1,b:1,c:1", 3, "x:1,y:1,z:1", null)] // All nodes have new addresses.
    [InlineData("a:1,b:1,c:1", 3, "a:1", null)] // The option was omitted.
    [InlineData("a:1,b:1,c:1", 2, "a:1,b:1,c:1", null)] // The list is unchanged, although a node has left.
    [InlineData("", 3, "a:1,b:1", null)] // The node joined an existing cluster.
    public void A_member_accepts_any_list_of_first_nodes_that_could_describe_its_cluster(string stored, int members, string configured, string? problem) =>
        Check(stored, members, configured, problem);

    [Theory]
    [InlineData("a:1,b:1", "a:1,c:1", null)] // A mistake in the list was corrected.
    [InlineData("a:1,b:1", "", null)] // The node now joins an existing cluster instead.
    [InlineData("a:1", "b:1", null)]
    [InlineData("a:1,b:1", "a:1", "the first nodes a:1,b:1, but --first-nodes is not set")]
    [InlineData("", "a:1", "is waiting to join a cluster")]
    public void A_node_that_was_waiting_for_other_nodes_refuses_to_form_a_cluster_alone(string stored, string configured, string? problem) =>
        Check(stored, 0, configured, problem);

    [Fact]
    public void An_unreadable_cluster_map_is_not_treated_as_missing() =>
        ClusterMembershipCheck.FindProblem("/data", StoredIdentity("a:1,b:1", [200]), "a:1").ShouldBeNull();

    private static void Check(string stored, int members, string configured, string? problem)
    {
        using var map = new ByteWriter();
        if (members > 0)
            Planner.Create([.. Enumerable.Range(0, members).Select(static id => SampleCluster.Node(id))], 8, 3, SampleCluster.Keyspaces, out _).Encode(map);
        string? answer = ClusterMembershipCheck.FindProblem("/data", StoredIdentity(stored, map.Written.ToArray()), configured);
        if (problem is null)
            answer.ShouldBeNull();
        else
            answer.ShouldNotBeNull().ShouldContain(problem);
    }

    private static Identity StoredIdentity(string firstNodes, byte[] map) =>
        new() { Birth = 1, IncarnationSeed = 1, StartCounter = 1, ShardCount = 1, SegmentBytes = 1 << 20, FirstNodes = firstNodes, Map = map };
}
