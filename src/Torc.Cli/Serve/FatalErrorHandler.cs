using Torc.Base;
using Torc.Cli.Terminal;
using Torc.Platform.Disks;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Storage.Disk;

namespace Torc.Cli.Serve;

/// <summary>
/// Terminates the process immediately after a fault that makes further replies unsafe. It calls libc's <c>_exit</c>
/// instead of .NET's exit, so that no exit handler runs and no other thread can still send an acknowledgment.
/// Portable mode has only .NET's exit.
/// </summary>
internal sealed class FatalErrorHandler(ILogger log) : IFatalErrorHandler
{
    private int _failed;

    public void Fail(Exception error)
    {
        // Log only the first fault, because later faults on other threads are its consequences.
        if (Interlocked.Exchange(ref _failed, 1) != 0)
        {
            Thread.Sleep(Timeout.Infinite);
            return;
        }
        DiskFailedException? disk = error as DiskFailedException
            ?? (error as AggregateException)?.InnerExceptions.OfType<DiskFailedException>().FirstOrDefault();
        if (disk is not null)
            log.DiskFailed(disk.Message);
        else
            log.Broken(error);
        int code = disk is null ? ExitCode.InternalError : ExitCode.DiskFailed;
        if (PortableMode.IsOn)
            Environment.Exit(code);
        else
            Libc.ExitNow(code);
    }
}
