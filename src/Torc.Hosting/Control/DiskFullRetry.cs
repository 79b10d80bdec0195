using Torc.Platform.Disks;
using Torc.Platform.Logging;

namespace Torc.Hosting.Control;

/// <summary>
/// Saves a cluster map or vote, retrying while the disk is full. The node keeps using its current map until the save
/// succeeds.
/// </summary>
internal sealed class DiskFullRetry(ILogger log, CancellationToken stopping)
{
    private const int PauseMs = 1_000;

    /// <summary>Returns only after <paramref name="save"/> has succeeded.</summary>
    /// <exception cref="OperationCanceledException">The node is shutting down, and the disk is still full.</exception>
    internal void Run(Action save)
    {
        while (true)
        {
            try
            {
                save();
                return;
            }
            catch (DataDirectoryException)
            {
                log.MapNotSaved();
                Task.Delay(PauseMs, stopping).GetAwaiter().GetResult();
            }
        }
    }
}
