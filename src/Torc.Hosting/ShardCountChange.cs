using Torc.Node.Replication.Resharding;
using Torc.Platform.Data;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Storage;
using Torc.Storage.Copying;

namespace Torc.Hosting;

/// <summary>Gives a data directory the number of shards that the settings ask for, before its logs open.</summary>
internal static class ShardCountChange
{
    /// <summary>
    /// Unless <c>shards</c> is set, the count only grows, because spare shards cost less than rewriting the logs each
    /// time that a node moves between machines. It stops at one shard for each partition.
    /// </summary>
    internal static int Wanted(SettingValues settings, int current, int partitions) =>
        settings.Get(SettingTable.Shards) is > 0 and int given
            ? given
            : Math.Max(current, Math.Min(settings.EventLoops, Math.Min(partitions, SettingTable.ShardsMax)));

    /// <summary>If the logs cannot be copied, the directory keeps its count, so that the node still starts.</summary>
    internal static void Run(
        DataDirectory directory, SettingValues settings, StorageOptions options, int partitions, Func<bool> isCanceled,
        ILogger log)
    {
        int current = directory.Identity.ShardCount;
        int wanted = Wanted(settings, current, partitions);
        var resharder = new Resharder(options, partitions, HostClock.Now) { OnStep = OnStep, IsCanceled = isCanceled };
        try
        {
            directory.ChangeShardCount(wanted, resharder.Run);
            if (wanted != current)
                OnStep("done");
        }
        catch (CopyRefusedException refusal)
        {
            log.ShardCountKept(current, wanted, refusal.Message);
        }

        void OnStep(string step)
        {
            log.ChangingShardCount(current, wanted, step);
            GC.Collect(); // frees the rows of the previous log, because nothing enforces maxmemory yet
        }
    }
}
