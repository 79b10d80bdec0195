using Torc.Core.Repair;

namespace Torc.Tests.Core.Repair;

/// <summary>
/// Tests a replica's GC watermark, the timestamp up to which tombstones may be collected. It advances in three steps:
/// close (stop issuing older timestamps), hold (confirm that all older writes were pulled from the other replicas) and
/// raise. The proven timestamp is the one up to which the replica has seen every delete.
/// </summary>
public sealed class ReplicaWatermarkTests
{
    [Fact]
    public void A_floor_is_closed_held_and_raised_in_this_order()
    {
        ReplicaWatermark floor = default;
        floor.MayRaise(10).ShouldBeFalse("nothing was held");
        Should.Throw<Exception>(() => floor.Hold(10));
        Should.Throw<Exception>(() => floor.Raise(10));
        floor = floor.Close(10);
        floor.Proven.ShouldBe(0UL);
        floor = floor.Hold(10);
        (floor.Proven, floor.Floor).ShouldBe((10UL, 0UL));
        floor.Raise(10).ShouldBe(new ReplicaWatermark(10, 10, 10));
    }

    [Fact]
    public void It_only_rises()
    {
        ReplicaWatermark floor = new ReplicaWatermark(0, 0, 0).Close(20).Hold(20).Raise(20);
        floor.Close(5).Hold(5).Raise(5).ShouldBe(floor);
    }

    [Fact]
    public void A_copy_that_may_miss_the_end_of_its_log_keeps_its_floor_and_proves_no_other()
    {
        ReplicaWatermark floor = new ReplicaWatermark(10, 0, 0).Close(20).Hold(20).BecameIncomplete();
        floor.ShouldBe(new ReplicaWatermark(10, 0, 20));
        floor.MayRaise(20).ShouldBeFalse();
        floor.MayRaise(10).ShouldBeTrue();
    }

    [Fact]
    public void A_newcomer_or_a_damaged_copy_begins_without_a_floor_and_takes_over_the_highest_of_those_it_copied_from()
    {
        ReplicaWatermark floor = new ReplicaWatermark(10, 15, 20).BecameUnknown();
        floor.ShouldBe(new ReplicaWatermark(0, 0, 20));
        floor.BecameComplete(30, 40)
            .ShouldBe(new ReplicaWatermark(30, 40, 40), "it must issue no timestamp below the proven one");
        floor.BecameComplete(0, 0).ShouldBe(new ReplicaWatermark(0, 0, 20));
    }
}
