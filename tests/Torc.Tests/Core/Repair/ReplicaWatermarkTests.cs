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
    public void A_watermark_is_closed_held_and_raised_in_that_order()
    {
        ReplicaWatermark watermark = default;
        watermark.MayRaise(10).ShouldBeFalse("nothing was held");
        Should.Throw<Exception>(() => watermark.Hold(10));
        Should.Throw<Exception>(() => watermark.Raise(10));
        watermark = watermark.Close(10);
        watermark.ProvenLiveUpTo.ShouldBe(0UL);
        watermark = watermark.Hold(10);
        (watermark.ProvenLiveUpTo, watermark.GcWatermark).ShouldBe((10UL, 0UL));
        watermark.Raise(10).ShouldBe(new ReplicaWatermark(10, 10, 10));
    }

    [Fact]
    public void A_watermark_never_decreases()
    {
        ReplicaWatermark watermark = new ReplicaWatermark(0, 0, 0).Close(20).Hold(20).Raise(20);
        watermark.Close(5).Hold(5).Raise(5).ShouldBe(watermark);
    }

    [Fact]
    public void A_replica_that_may_have_lost_its_log_tail_keeps_its_watermark_but_cannot_raise_it()
    {
        ReplicaWatermark watermark = new ReplicaWatermark(10, 0, 0).Close(20).Hold(20).FellOutOfSync();
        watermark.ShouldBe(new ReplicaWatermark(10, 0, 20));
        watermark.MayRaise(20).ShouldBeFalse();
        watermark.MayRaise(10).ShouldBeTrue();
    }

    [Fact]
    public void A_new_or_damaged_replica_resets_its_watermark_and_adopts_that_of_its_sources()
    {
        ReplicaWatermark watermark = new ReplicaWatermark(10, 15, 20).ResetAfterDataLoss();
        watermark.ShouldBe(new ReplicaWatermark(0, 0, 20));
        watermark.CaughtUp(30, 40)
            .ShouldBe(new ReplicaWatermark(30, 40, 40), "it must issue no timestamp below the proven one");
        watermark.CaughtUp(0, 0).ShouldBe(new ReplicaWatermark(0, 0, 20));
    }
}
