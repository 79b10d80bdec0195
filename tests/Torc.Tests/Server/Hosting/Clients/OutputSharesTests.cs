using Torc.Server.Hosting.Clients;
using Torc.Server.Platform.Sockets;

namespace Torc.Tests.Server.Hosting.Clients;

public sealed class OutputSharesTests
{
    private const long Mb = 1 << 20;

    [Fact]
    public void All_clients_but_the_one_with_the_most_output_divide_the_free_memory() =>
        OutputShares.Divide([10 * Mb, 90 * Mb, 0, 2 * Mb, 0], sharedBytes: 60 * Mb)
            .ShouldBe([18 * Mb, long.MaxValue, 12 * Mb, 10 * Mb, 12 * Mb]);

    [Fact]
    public void Without_free_memory_only_that_client_continues() =>
        OutputShares.Divide([40 * Mb, 30 * Mb, 90 * Mb], sharedBytes: 60 * Mb)
            .ShouldBe([PipeSender.BehindBytesDefault, PipeSender.BehindBytesDefault, long.MaxValue]);
}
