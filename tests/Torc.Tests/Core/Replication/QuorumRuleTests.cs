using Torc.Core.Replication;

namespace Torc.Tests.Core.Replication;

/// <summary>Tests quorum rules over several replica sets, each of which needs its own number of replies.</summary>
public sealed class QuorumRuleTests
{
    private static readonly ReplicaSet East = new(0b000111), West = new(0b111000);

    [Fact]
    public void A_rule_is_met_when_each_set_has_enough_replies()
    {
        QuorumRule rule = QuorumRule.Of(East, 2);
        rule.Require(West, 1);
        rule.IsMetBy(new ReplicaSet(0b000111)).ShouldBeFalse();
        rule.IsMetBy(new ReplicaSet(0b111001)).ShouldBeFalse();
        rule.IsMetBy(new ReplicaSet(0b010110)).ShouldBeTrue();
        rule.Required.ShouldBe(3);
        rule.Members.ShouldBe(East.Or(West));
    }

    [Fact]
    public void Only_members_of_unsatisfied_sets_are_reported_as_missing()
    {
        QuorumRule rule = QuorumRule.Of(East, 2);
        rule.Require(West, 2);
        rule.StillUseful(new ReplicaSet(0b000011)).ShouldBe(West);
        rule.StillUseful(new ReplicaSet(0b001001)).ShouldBe(new ReplicaSet(0b110110));
        rule.StillUseful(new ReplicaSet(0b011011)).ShouldBe(ReplicaSet.Empty);
    }

    [Fact]
    public void A_rule_over_too_small_a_set_is_never_met()
    {
        QuorumRule rule = QuorumRule.Of(ReplicaSet.Empty, 1);
        rule.IsMetBy(new ReplicaSet(ushort.MaxValue)).ShouldBeFalse();
        rule.StillUseful(ReplicaSet.Empty).ShouldBe(ReplicaSet.Empty);
    }

    [Fact]
    public void A_write_waits_for_each_set_and_fails_when_one_cannot_be_reached()
    {
        QuorumRule rule = QuorumRule.Of(East, 2);
        rule.Require(West, 2);
        var write = new QuorumWrite();
        write.Begin(6, rule);
        foreach (int replica in new[] { 0, 1, 2, 3 })
            write.Acknowledge(replica, reflected: true, default, inSync: true);
        write.Decision.ShouldBe(WriteDecision.Waiting);
        write.Fail(4);
        write.Decision.ShouldBe(WriteDecision.Waiting);
        write.Fail(5);
        write.Decision.ShouldBe(WriteDecision.CannotReach);

        write.Begin(6, rule);
        foreach (int replica in new[] { 5, 0, 3, 2 })
            write.Acknowledge(replica, reflected: true, default, inSync: true);
        write.Decision.ShouldBe(WriteDecision.Acknowledged);
    }

    [Fact]
    public void A_read_needs_replies_and_repairs_in_each_set()
    {
        QuorumRule rule = QuorumRule.Of(East, 2);
        rule.Require(West, 1);
        var read = new QuorumRead();
        read.Begin(6, rule, localIndex: 0);
        read.Answer(0, digest: 7, default, inSync: true, hasData: true);
        read.Answer(1, digest: 7, default, inSync: true, hasData: false);
        read.Decision.ShouldBe(ReadDecision.Waiting);
        read.Answer(4, digest: 9, default, inSync: true, hasData: true);
        read.Decision.ShouldBe(ReadDecision.Merge);
        read.Merged(9);
        read.Decision.ShouldBe(ReadDecision.Repair);
        read.TakeRepairsNeeded().ShouldBe(new ReplicaSet(0b11));
        read.RepairAcknowledged(0, inSync: true);
        read.Decision.ShouldBe(ReadDecision.Repair);
        read.RepairAcknowledged(1, inSync: true);
        read.Decision.ShouldBe(ReadDecision.Repaired);
    }
}
