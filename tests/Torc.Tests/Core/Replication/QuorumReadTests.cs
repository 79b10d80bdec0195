using Torc.Core.Replication;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Replication;

public sealed class QuorumReadTests
{
    private const ulong Old = 11, New = 22, Other = 33, MergedDigest = 44;
    private readonly QuorumRead _read = new();

    [Fact]
    public void Equal_digests_from_enough_in_sync_replicas_agree_and_local_data_is_preferred()
    {
        _read.Begin(3, 2, localIndex: 1);
        Answer(0, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Waiting);
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
        _read.DataReplica.ShouldBe(1);
        _read.TakeRepairsNeeded().IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void Replicas_agree_on_an_absent_key_without_sending_data()
    {
        _read.Begin(3, 2);
        Answer(0, 0);
        Answer(2, 0);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
    }

    [Fact]
    public void The_row_is_fetched_once_from_one_replica_for_each_differing_digest()
    {
        _read.Begin(5, 3, localIndex: 4);
        Answer(4, Old, data: true);
        Answer(1, New);
        Answer(2, New);
        _read.Decision.ShouldBe(ReadDecision.FetchData);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(1));
        _read.TakeDataNeeded().IsEmpty.ShouldBeTrue("each replica is returned only once");
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Merge);
    }

    [Fact]
    public void A_replica_that_is_behind_is_repaired_before_the_reply()
    {
        _read.Begin(3, 2, localIndex: 0);
        Answer(0, Old, data: true);
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Merge);
        _read.Merged(New);
        _read.Decision.ShouldBe(ReadDecision.Repair);
        _read.TakeRepairsNeeded().ShouldBe(ReplicaSet.Single(0));
        _read.TakeRepairsNeeded().IsEmpty.ShouldBeTrue("each replica is returned only once");
        _read.Answered.ShouldBe(1);
        _read.RepairAcknowledged(0, inSync: true);
        _read.Decision.ShouldBe(ReadDecision.Repaired);
        _read.Answered.ShouldBe(2);
    }

    [Fact]
    public void Both_replicas_are_repaired_if_neither_has_the_merged_row()
    {
        _read.Begin(3, 2);
        Answer(0, New, data: true);
        Answer(1, Other, data: true);
        _read.Merged(MergedDigest);
        _read.TakeRepairsNeeded().ShouldBe(ReplicaSet.FirstN(2));
        _read.RepairAcknowledged(0, true);
        _read.Decision.ShouldBe(ReadDecision.Repair);
        _read.RepairAcknowledged(0, true);
        _read.Decision.ShouldBe(ReadDecision.Repair, "the same replica counts once");
        _read.RepairAcknowledged(1, true);
        _read.Decision.ShouldBe(ReadDecision.Repaired);
    }

    [Fact]
    public void A_replica_without_the_row_is_repaired_without_a_fetch()
    {
        _read.Begin(3, 2);
        Answer(0, 0);
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Merge);
        _read.Merged(New);
        _read.TakeRepairsNeeded().ShouldBe(ReplicaSet.Single(0));
    }

    [Fact]
    public void A_replica_that_is_catching_up_does_not_count_and_its_missing_row_is_ignored()
    {
        _read.Begin(3, 2);
        Answer(0, New, data: true);
        Answer(1, 0, inSync: false);
        _read.Decision.ShouldBe(ReadDecision.Waiting);
        Answer(2, New);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
    }

    [Fact]
    public void A_replica_that_is_catching_up_is_merged_and_repaired_without_being_awaited()
    {
        _read.Begin(3, 2);
        Answer(1, Other, inSync: false);
        Answer(0, New, data: true);
        Answer(2, New);
        _read.Decision.ShouldBe(ReadDecision.FetchData);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(1));
        Answer(1, Other, inSync: false, data: true);
        _read.Decision.ShouldBe(ReadDecision.Merge);
        _read.Merged(New);
        _read.Decision.ShouldBe(ReadDecision.Repaired, "two in-sync replicas already hold the merged row");
        _read.TakeRepairsNeeded().ShouldBe(ReplicaSet.Single(1));
    }

    [Fact]
    public void There_is_no_quorum_while_two_of_three_replicas_are_catching_up()
    {
        _read.Begin(3, 2);
        Answer(1, New, inSync: false, data: true);
        _read.Decision.ShouldBe(ReadDecision.Waiting);
        Answer(2, New, inSync: false, data: true);
        _read.Decision.ShouldBe(ReadDecision.CannotReach);
    }

    [Fact]
    public void ONE_takes_the_first_in_sync_reply_and_never_repairs()
    {
        _read.Begin(3, 1, localIndex: 0);
        Answer(1, Other, inSync: false, data: true);
        _read.Decision.ShouldBe(ReadDecision.Waiting);
        Answer(0, Old, data: true);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
        _read.DataReplica.ShouldBe(0);
        _read.TakeRepairsNeeded().IsEmpty.ShouldBeTrue();
    }

    [Fact]
    public void A_read_fails_when_too_few_replicas_remain()
    {
        _read.Begin(3, 2);
        _read.Fail(0);
        _read.Decision.ShouldBe(ReadDecision.Waiting);
        _read.Fail(2);
        _read.Decision.ShouldBe(ReadDecision.CannotReach);
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.CannotReach);
    }

    [Fact]
    public void A_data_replica_that_fails_is_replaced_by_one_that_agrees_with_it()
    {
        _read.Begin(3, 2);
        Answer(0, New);
        Answer(1, New);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(0));
        _read.Fail(0);
        _read.Decision.ShouldBe(ReadDecision.Waiting, "only one in-sync reply is left");
        Answer(2, New);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(1));
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
    }

    [Fact]
    public void A_reply_that_arrives_during_the_fetch_can_replace_a_failed_replica()
    {
        _read.Begin(3, 2);
        Answer(0, Old, data: true);
        Answer(1, New);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(1));
        Answer(2, Old);
        _read.Decision.ShouldBe(ReadDecision.FetchData, "the pending fetch continues");
        _read.Fail(1);
        _read.Decision.ShouldBe(ReadDecision.Agreed);
        _read.DataReplica.ShouldBe(0);
    }

    [Fact]
    public void A_row_that_changes_between_digest_and_fetch_is_compared_again()
    {
        _read.Begin(3, 2);
        Answer(0, Old);
        Answer(1, Old);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(0));
        Answer(0, New, data: true);
        _read.TakeDataNeeded().ShouldBe(ReplicaSet.Single(1));
        Answer(1, New, data: true);
        _read.Decision.ShouldBe(ReadDecision.Agreed, "both replicas received the same write");
    }

    [Fact]
    public void A_repair_that_cannot_finish_is_a_timeout()
    {
        _read.Begin(3, 2);
        Answer(0, Old, data: true);
        Answer(1, New, data: true);
        _read.Merged(New);
        _read.Fail(0);
        _read.Decision.ShouldBe(ReadDecision.Repair, "the third may still answer");
        _read.Fail(2);
        _read.Decision.ShouldBe(ReadDecision.CannotReach);
    }

    [Fact]
    public void A_reply_that_arrives_during_repair_is_either_counted_or_repaired()
    {
        _read.Begin(3, 2);
        Answer(0, Old, data: true);
        Answer(1, New, data: true);
        _read.Merged(New);
        _read.TakeRepairsNeeded();
        Answer(2, Old);
        _read.TakeRepairsNeeded().ShouldBe(ReplicaSet.Single(2));
        _read.RepairAcknowledged(2, true);
        _read.Decision.ShouldBe(ReadDecision.Repaired);

        _read.Begin(3, 2);
        Answer(0, Old, data: true);
        Answer(1, New, data: true);
        _read.Merged(New);
        Answer(2, New);
        _read.Decision.ShouldBe(ReadDecision.Repaired);
    }

    [Fact]
    public void Repairing_a_replica_that_is_catching_up_does_not_count()
    {
        _read.Begin(3, 2);
        Answer(0, Old, data: true);
        Answer(1, New, data: true);
        _read.Merged(New);
        _read.TakeRepairsNeeded();
        _read.RepairAcknowledged(0, inSync: false);
        _read.Decision.ShouldBe(ReadDecision.Repair);
    }

    private void Answer(int replica, ulong digest, bool inSync = true, bool data = false) =>
        _read.Answer(replica, digest, new Version(digest, 0), inSync, data);
}
