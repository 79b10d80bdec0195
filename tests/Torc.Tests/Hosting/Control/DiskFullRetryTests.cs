using Microsoft.Extensions.Logging.Abstractions;
using Torc.Hosting.Control;
using Torc.Platform.Disks;

namespace Torc.Tests.Hosting.Control;

public sealed class DiskFullRetryTests
{
    [Fact]
    public void A_save_that_shutdown_interrupts_does_not_return_as_if_it_had_succeeded()
    {
        using var stopping = new CancellationTokenSource();
        var retry = new DiskFullRetry(NullLogger.Instance, stopping.Token);

        Should.Throw<OperationCanceledException>(() => retry.Run(() =>
        {
            stopping.Cancel();
            throw new DataDirectoryException("the disk is full");
        }));
    }
}
