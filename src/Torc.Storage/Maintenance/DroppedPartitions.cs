using Torc.Base;
using Torc.Storage.Directory;
using Torc.Storage.Disk;
using Torc.Storage.Partitions;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage.Maintenance;

/// <summary>
/// Drains the key directories of dropped partitions. A drop takes effect immediately, and this class then subtracts the
/// dropped records from their segments' live totals, a batch at a time. No segment is removed until it has finished, so
/// the addresses in those directories stay valid.
/// </summary>
internal sealed class DroppedPartitions(SegmentTable segments) : IDisposable
{
    private const int EntriesPerStep = 4096;

    private readonly Queue<PartitionState> _dropped = [];
    private ulong _cursor;

    public void Add(PartitionState partition) => _dropped.Enqueue(partition);

    public MaintenanceTask? Next() => _dropped.Count == 0 ? null : new DrainTask(this);

    public void Dispose()
    {
        foreach (PartitionState partition in _dropped)
            partition.Directory.Dispose();
    }

    private void Drain()
    {
        PartitionState partition = _dropped.Peek();
        var sink = new Sink(segments);
        _cursor = partition.Directory.Scan(_cursor, EntriesPerStep, ref sink);
        if (_cursor != 0)
            return;
        _dropped.Dequeue().Directory.Dispose();
    }

    private sealed class DrainTask(DroppedPartitions owner) : MaintenanceTask
    {
        public override void Run(IDisk disk)
        {
            // Directory entries are only read under the lock, in End.
        }

        internal override void End(Instant now) => owner.Drain();
    }

    private readonly struct Sink(SegmentTable segments) : IAddressSink
    {
        public void Visit(long address)
        {
            Segment segment = segments.SegmentAt(address, out int offset);
            if (!segment.IsResident || offset < segment.ReleasedBytes)
            {
                segment.RemoveLiveOfUnknownSize(); // the record's header is no longer in memory
                return;
            }
            SegmentTable.RecordAt(segment, offset, out RecordHeader header);
            segment.RemoveLive(header.Size);
        }
    }
}
