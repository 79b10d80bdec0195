using Torc.Base;
using Torc.Storage.Disk;
using Torc.Storage.Partitions;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Returns the memory of the key directories to the OS after most keys have been removed. The remaining entries are
/// scattered over all of that memory, so they are first moved to its beginning, in bounded steps.
/// </summary>
internal sealed class DirectoryShrink(PartitionTable partitions)
{
    private const int RegionsPerStep = 1_024;

    private Queue<(byte Keyspace, ushort Partition)>? _remaining;
    private ulong _cursor;

    public MaintenanceTask? Next()
    {
        if (_remaining is null && partitions.Buckets.TryBeginShrink())
            _remaining = partitions.ListAll();
        return _remaining is null ? null : new StepTask(this);
    }

    private void Step()
    {
        for (int regions = RegionsPerStep; _remaining!.TryPeek(out (byte Keyspace, ushort Partition) next);)
        {
            if (regions <= 0)
                return;
            PartitionState? state = partitions.Get(next.Keyspace, next.Partition);
            _cursor = state is null ? 0 : state.Directory.LeaveClosedChunks(_cursor, ref regions);
            if (_cursor == 0)
                _remaining.Dequeue();
        }
        partitions.Buckets.EndShrink();
        _remaining = null;
    }

    private sealed class StepTask(DirectoryShrink shrink) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // Directories are only changed under the lock, in End.
        }

        internal override void End(Instant now) => shrink.Step();
    }
}
