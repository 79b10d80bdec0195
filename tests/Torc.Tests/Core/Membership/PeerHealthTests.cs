using Torc.Base;
using Torc.Core.Membership;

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
