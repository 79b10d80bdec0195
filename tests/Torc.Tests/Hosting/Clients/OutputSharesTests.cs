using Torc.Hosting.Clients;
using Torc.Platform.Sockets;

namespace Torc.Tests.Hosting.Clients;

/// <summary>
/// Tests how output buffer memory is divided among clients that write a pipeline before they read. The client with the
/// most unread output is exempt from the division, so that at least one client can finish.
/// </summary>
public sealed class OutputSharesTests
{
    private const long Mb = 1 << 20;

    [Fact]
    public void All_clients_but_the_one_with_the_most_output_divide_the_free_memory() =>
        OutputShares.Divide([new(10 * Mb), new(90 * Mb), new(0), new(2 * Mb), new(0)], sharedBytes: 60 * Mb)
            .ShouldBe([18 * Mb, long.MaxValue, 12 * Mb, 10 * Mb, 12 * Mb]);

    [Fact]
    public void Without_free_memory_only_the_client_with_the_most_output_continues() =>
        OutputShares.Divide([new(40 * Mb), new(30 * Mb), new(90 * Mb)], sharedBytes: 60 * Mb)
            .ShouldBe([PipeSender.BackpressureBytesDefault, PipeSender.BackpressureBytesDefault, long.MaxValue]);

    [Theory]
    [InlineData(40, long.MaxValue)]
    [InlineData(41, PipeSender.BackpressureBytesDefault)]
    public void The_next_client_is_also_exempt_while_stalled_output_is_within_its_limit(long stalledMb, long share) =>
        OutputShares.Divide([new(stalledMb * Mb, IsStalled: true), new(20 * Mb)], sharedBytes: 10 * Mb)
            .ShouldBe([long.MaxValue, share]);
}
