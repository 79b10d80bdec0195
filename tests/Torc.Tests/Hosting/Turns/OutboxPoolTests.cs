using Torc.Hosting.Turns;
using Torc.Node;

namespace Torc.Tests.Hosting.Turns;

public sealed class OutboxPoolTests
{
    [Fact]
    public void A_pooled_outbox_does_not_keep_the_buffers_of_a_large_value()
    {
        var pool = new OutboxPool();
        Outbox outbox = pool.Rent();
        byte[] value = new byte[4 << 20];
        outbox.Immediate(1).AddFrames(value);
        outbox.WhenDurable(1).AddFrames(value);

        pool.Return(outbox);

        outbox.Immediate(1).Capacity.ShouldBe(0);
        outbox.WhenDurable(1).Capacity.ShouldBe(0);
    }
}
