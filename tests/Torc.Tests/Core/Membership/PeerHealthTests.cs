using Torc.Base;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Tests.Core.Placement;

namespace Torc.Tests.Core.Membership;

public sealed class PeerHealthTests
{
    private readonly PeerHealth _health = new(0, new PeerHealthTunables { DownAfterMs = 1_000 });

    [Fact]
    public void A_peer_is_up_while_it_is_connected_and_has_sent_something_recently()
    {
        _health.IsUp(1, At(0)).ShouldBeFalse("never heard of");
        _health.LinkUp(1, At(100));
        _health.IsUp(1, At(1_099)).ShouldBeTrue();
        _health.IsUp(1, At(1_100)).ShouldBeFalse();
        _health.OnMessage(1, At(1_050));
        _health.IsUp(1, At(1_100)).ShouldBeTrue();
        _health.LinkDown(1);
        _health.IsUp(1, At(1_100)).ShouldBeFalse();
        _health.OnMessage(1, At(1_200));
        _health.IsUp(1, At(1_200)).ShouldBeFalse("a late message does not bring a link back");
        _health.LinkUp(1, At(5_000));
        _health.IsUp(1, At(5_000)).ShouldBeTrue();
        _health.IsUp(0, At(9_000_000)).ShouldBeTrue("a node always considers itself up");
    }

    [Fact]
    public void Clock_offsets_are_the_median_of_the_last_samples()
    {
        foreach (long offset in new long[] { 500, 510, 90_000, 505, 500 })
            _health.ObserveClock(1, 1_000 + offset, 0, At(0, 1_000));
        _health.ClockOffsetMs(1, At(0, 1_000)).ShouldBe(505);
        for (int sample = 0; sample < 9; sample++)
            _health.ObserveClock(1, 1_000, 0, At(0, 1_000));
        _health.ClockOffsetMs(1, At(0, 1_000)).ShouldBe(0, "old samples are discarded");
        _health.ClockOffsetMs(7, At(0, 1_000)).ShouldBe(0);
    }

    [Fact]
    public void Clock_samples_are_corrected_by_half_the_round_trip_and_slow_ones_are_ignored()
    {
        _health.ObserveClock(1, 1_000, 200_000, At(0, 1_100));
        _health.ClockOffsetMs(1, At(0, 1_100)).ShouldBe(0);
        _health.ObserveClock(2, 99_000, 5_000_000, At(0, 1_100));
        _health.ClockOffsetMs(2, At(0, 1_100)).ShouldBe(0);
    }

    [Theory]
    [InlineData(new long[] { 10_000, 10_000 }, false)]
    [InlineData(new long[] { 10_000, 0 }, true)]
    [InlineData(new long[] { -10_000, -10_000, 1 }, true)]
    [InlineData(new long[] { -10_000, -10_000, -9_000, 0 }, false)]
    [InlineData(new long[] { 10_000 }, true)]
    [InlineData(new long[0], true)]
    public void A_clock_is_trusted_when_it_is_near_the_median_of_all(long[] offsets, bool trusted)
    {
        for (int peer = 0; peer < offsets.Length; peer++)
        {
            _health.LinkUp((ushort)(peer + 1), At(0));
            _health.ObserveClock((ushort)(peer + 1), 50_000 + offsets[peer], 0, At(0, 50_000));
        }
        (_health.AgreedClock(500, At(0, 50_000), null).ErrorMsOf(At(0, 50_000)) == 0).ShouldBe(trusted);
        (_health.AgreedClock(500, At(10_000, 60_000), null).ErrorMsOf(At(10_000, 60_000)) == 0)
            .ShouldBe(trusted, "the clocks of peers that are down are extrapolated");
    }

    [Fact]
    public void Clocks_of_removed_members_are_ignored()
    {
        ClusterMap map = Planner.Create([.. Enumerable.Range(0, 3).Select(static id => SampleCluster.Node(id))], 8, 3, SampleCluster.Keyspaces, out _);
        for (ushort peer = 1; peer <= 6; peer++)
            _health.ObserveClock(peer, peer <= 2 ? 50_000 : 9_000, 0, At(0, 50_000));
        _health.AgreedClock(500, At(0, 50_000), null).ErrorMsOf(At(0, 50_000)).ShouldBe(41_000);
        _health.AgreedClock(500, At(0, 50_000), map).ErrorMsOf(At(0, 50_000)).ShouldBe(0);
    }

    [Fact]
    public void A_clock_that_jumps_is_noticed_at_its_next_reading()
    {
        for (ushort peer = 1; peer <= 2; peer++)
            _health.ObserveClock(peer, 50_000 + (10 * peer), 0, At(0, 50_000));
        AgreedClock agreed = _health.AgreedClock(500, At(0, 50_000), null);
        agreed.Correct(At(1_000, 51_100)).ShouldBe(At(1_000, 51_100), "near enough");
        agreed.Correct(At(2_000, 3_652_000)).ShouldBe(At(2_000, 52_010));
        agreed.Correct(At(3_000, 53_000)).ShouldBe(At(3_000, 53_000), "the clock was corrected");
        agreed.ErrorMsOf(At(3_000, 3_000)).ShouldBe(-50_010);
    }

    [Fact]
    public void The_latency_estimate_follows_recent_replies()
    {
        _health.LatencyMicros(1).ShouldBe(0, "an unmeasured peer counts as fast, so that it gets tried");
        _health.ObserveLatency(1, 1_000);
        _health.LatencyMicros(1).ShouldBe(1_000);
        for (int answer = 0; answer < 50; answer++)
            _health.ObserveLatency(1, 9_000);
        _health.LatencyMicros(1).ShouldBeInRange(8_000, 9_000);
        _health.ObserveLatency(2, 0);
        _health.LatencyMicros(2).ShouldBe(1);
    }

    private static Instant At(long monotonicMs, long wallMs = 0) => new(monotonicMs * Instant.MicrosPerMs, wallMs);
}
