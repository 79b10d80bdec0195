using Torc.Core.Repair;
using Torc.Core.Replication;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// Tests when a replica that is catching up counts as in sync. It must have copied (pulled) the data of all other
/// replicas, or of enough in-sync replicas that every quorum contains one of them.
/// </summary>
public sealed class CompletionRuleTests
{
    [Theory]
    [InlineData(1, 0, 0, true)]
    [InlineData(2, 0, 0, false)]
    [InlineData(2, 1, 0, true)]
    [InlineData(3, 1, 1, false)]
    [InlineData(3, 2, 0, true)]
    [InlineData(5, 2, 2, false)]
    [InlineData(5, 3, 3, true)]
    [InlineData(5, 3, 2, false)]
    [InlineData(4, 1, 1, false)]
    [InlineData(4, 2, 2, true)]
    [InlineData(5, 4, 0, true)]
    public void A_replica_must_pull_from_all_others_or_from_an_in_sync_member_of_every_quorum(int replicas, int finished, int inSync, bool expected) =>
        CompletionRule.IsInSync(replicas, replicas - 1, ReplicaSet.FirstN(finished), ReplicaSet.FirstN(inSync)).ShouldBe(expected);

    [Fact]
    public void Only_finished_exchanges_count() =>
        CompletionRule.IsInSync(5, 4, ReplicaSet.FirstN(2), ReplicaSet.FirstN(4)).ShouldBeFalse();

    /// <summary>
    /// A new replica of a moving partition is not one of its current replicas. So even if there is only one current
    /// replica, there is another node to pull from.
    /// </summary>
    [Theory]
    [InlineData(1, 0, 0, false)]
    [InlineData(1, 1, 0, true)]
    [InlineData(2, 1, 0, false)]
    [InlineData(2, 1, 1, true)] // the other replica may be permanently lost
    [InlineData(3, 2, 0, false)]
    [InlineData(3, 2, 2, true)]
    [InlineData(3, 3, 0, true)]
    public void A_new_replica_must_pull_from_a_member_of_every_quorum_of_the_current_set(int replicas, int finished, int inSync, bool expected) =>
        CompletionRule.IsInSync(replicas, replicas, ReplicaSet.FirstN(finished), ReplicaSet.FirstN(inSync)).ShouldBe(expected);

    /// <summary>
    /// A write at LOCAL_QUORUM may exist only on a majority of one data center. This replica may have acknowledged and
    /// then lost it, so pulling from other data centers is not enough.
    /// </summary>
    [Theory]
    [InlineData(0, 0, true)]
    [InlineData(2, 0, false)]
    [InlineData(2, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(3, 2, true)]
    [InlineData(5, 3, true)]
    public void A_replica_must_also_cover_every_quorum_of_its_own_data_center(int localReplicas, int inSync, bool expected) =>
        CompletionRule.MeetsLocalQuorums(localReplicas, inSync).ShouldBe(expected);
}
