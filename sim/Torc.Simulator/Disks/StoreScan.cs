using Torc.Storage;

namespace Torc.Simulator.Disks;

internal delegate void RecordAction(in RecordView record);

/// <summary>Reads a store's records from outside the node, without simulated time or read faults.</summary>
internal static class StoreScan
{
    private const int RecordsPerScan = 1024;

    public static void Run(ShardStore store, CrashableDisk disk, byte keyspace, ushort partition, RecordAction action)
    {
        if (store.Counts(keyspace, partition).Records == 0)
            return;
        var visitor = new Visitor(action);
        ulong from = 0;
        ColdRead? finished = null;
        do
        {
            ScanOutcome outcome = store.Scan(
                keyspace, partition, from, RecordsPerScan, finished, visitor, out ulong end, out ColdRead? cold);
            finished = outcome == ScanOutcome.Cold ? cold : null;
            if (finished is null)
                from = end;
            else
                disk.ReadUntracked(() => cold!.Run(disk));
        }
        while (from != 0 || finished is not null);
    }

    private sealed class Visitor(RecordAction action) : IScanVisitor
    {
        public void Visit(in RecordView record) => action(record);
    }
}
