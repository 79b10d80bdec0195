using Torc.Core.Maps;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects defects in which a restarted node loses a watermark: either the timestamps of its last FLUSHDBs, or the
/// upper bound of its Paxos promises.
/// </summary>
internal static class ForgottenWatermarks
{
    public static void Run(ShardStore store, CrashableDisk disk, int partitions)
    {
        for (ushort partition = 0; partition < partitions; partition++)
        {
            for (byte keyspace = 0; keyspace < KeyspaceSettings.UserKeyspacesMax; keyspace++)
                Forget(store, disk, new RecordKey(KeyspaceSettings.SystemId, partition, [keyspace]));
        }
    }

    public static void ForgetPromises(ShardStore store, CrashableDisk disk) => Forget(store, disk, new RecordKey(KeyspaceSettings.LocalId, 0, "promised"u8));

    private static void Forget(ShardStore store, CrashableDisk disk, in RecordKey key)
    {
        FindOutcome found = store.Find(key, null, out _, out ColdRead? cold);
        while (found == FindOutcome.Cold)
        {
            ColdRead read = cold!;
            disk.ReadUntracked(() => read.Run(disk));
            found = store.Find(key, read, out _, out cold);
        }
        store.Forget(key);
    }
}
