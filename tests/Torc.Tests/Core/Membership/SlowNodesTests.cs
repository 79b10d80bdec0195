using Torc.Base;
using Torc.Core.Membership;

namespace Torc.Tests.Core.Membership;

public sealed class SlowNodesTests
{
    private readonly SlowNodes _disks = new();
    private long _micros = 1;

    [Fact]
    public void A_disk_is_marked_slow_or_fast_only_after_the_condition_has_lasted()
    {
        SetPeerSyncTimes(1_000, 2_000);
        IsSlowAfter(200_000, SlowNodes.SlowAfterMicros).ShouldBeFalse("it may be a hiccup");
        IsSlowAfter(1_000, 1_000_000).ShouldBeFalse();
        IsSlowAfter(200_000, SlowNodes.SlowAfterMicros + 1_000_000).ShouldBeTrue();
        IsSlowAfter(SlowNodes.SlowFromMicros - 1, 2 * SlowNodes.FastAfterMicros)
            .ShouldBeTrue("recovery requires a sync time below half of the threshold");
        IsSlowAfter(1_000, SlowNodes.FastAfterMicros - 1_000_000).ShouldBeTrue();
        IsSlowAfter(1_000, SlowNodes.FastAfterMicros + 1_000_000).ShouldBeFalse();
    }

    [Theory]
    [InlineData(500_000, 3_000_000, false)] // jitter
    [InlineData(500_000, 500_000, true)] // slow for half of the time
    [InlineData(1_000_000, 4_000_000, true)] // each spell is long enough to mark a healthy node
    public void A_slow_node_recovers_despite_rare_short_spells_of_slowness(long slowMicros, long fastMicros, bool stays)
    {
        SetPeerSyncTimes(1_000, 2_000);
        IsSlowAfter(200_000, 2_000_000).ShouldBeTrue();
        bool hasStayedSlow = true;
        for (int spell = 0; spell < 20; spell++)
        {
            hasStayedSlow &= IsSlowAfter(1_000, fastMicros);
            IsSlowAfter(200_000, slowMicros);
        }
        (hasStayedSlow, _disks.IsOwnSlow).ShouldBe((stays, stays));
    }

    [Fact]
    public void A_pause_of_the_process_does_not_count_as_time_with_a_slow_disk()
    {
        SetPeerSyncTimes(1_000, 2_000);
        IsSlowAfter(1_000, 1_000_000).ShouldBeFalse();
        _micros += 4_000_000;
        _disks.Restart(new Instant(_micros, 0));
        IsSlowAfter(1_000_000, 1_000_000).ShouldBeFalse("the sync that the pause interrupted is a single slow sample");
        IsSlowAfter(1_000_000, 1_000_000).ShouldBeTrue();
    }

    [Fact]
    public void A_disk_is_slow_only_if_it_is_both_an_outlier_and_above_the_threshold()
    {
        SetPeerSyncTimes(150_000, 200_000);
        IsSlowAfter(200_000, 60_000_000).ShouldBeFalse();
        SetPeerSyncTimes(1_000, 200_000);
        IsSlowAfter(200_000, 60_000_000).ShouldBeFalse("half of the disks are slow");
        SetPeerSyncTimes(1_000, 1_000);
        IsSlowAfter(SlowNodes.SlowFromMicros, 60_000_000).ShouldBeFalse("slower than others, but fast");
    }

    [Fact]
    public void A_lone_node_is_never_slow_and_peers_report_their_own_status()
    {
        IsSlowAfter(200_000, 60_000_000).ShouldBeFalse();
        _disks.OnReport(1, 200_000, isSlow: true);
        _disks.OnReport(2, 200_000, isSlow: false);
        (_disks.IsSlow(1), _disks.IsSlow(2), _disks.IsSlow(3)).ShouldBe((true, false, false));
        _disks.Forget(1);
        _disks.IsSlow(1).ShouldBeFalse();
    }

    private void SetPeerSyncTimes(long first, long second)
    {
        _disks.OnReport(1, first, isSlow: false);
        _disks.OnReport(2, second, isSlow: false);
    }

    private bool IsSlowAfter(long ownMicros, long forMicros)
    {
        for (long end = _micros + forMicros; _micros < end; _micros += 500_000)
            _disks.Evaluate(ownMicros, latestMicros: ownMicros, new Instant(_micros, 0));
        return _disks.IsOwnSlow;
    }
}
