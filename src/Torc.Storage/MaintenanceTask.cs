using Torc.Base;
using Torc.Storage.Disk;

namespace Torc.Storage;

/// <summary>
/// One bounded step of background work, such as preparing, indexing, compacting, evicting or removing a segment. A task
/// is created under the shard's lock, run outside it, and ended under it again. A store runs one task at a time.
/// </summary>
public abstract class MaintenanceTask
{
    private protected MaintenanceTask()
    {
    }

    /// <summary>
    /// Does the work outside the lock. Throws <see cref="DiskFailedException"/> if the node must stop.
    /// </summary>
    public abstract void Run(IDisk disk);

    /// <summary>Completes the task under the lock, after <see cref="Run"/>.</summary>
    internal abstract void End(Instant now);

    /// <summary>
    /// The segment whose memory <see cref="Run"/> reads. Its pages must not be released until the task ends.
    /// </summary>
    internal virtual Segments.Segment? PinnedSegment => null;
}
