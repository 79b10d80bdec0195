using System.Numerics;
using static Torc.Platform.Settings.SettingTable;

namespace Torc.Platform.Settings;

/// <summary>A value that is within its setting's range, but that a node cannot use.</summary>
/// <param name="Setting">The setting to correct.</param>
/// <param name="Problem">What is wrong and what to do, without a final period.</param>
/// <param name="Related">The other settings on which the problem depends.</param>
internal sealed record SettingConflict(Setting Setting, string Problem, params Setting[] Related);

/// <summary>Checks settings against each other.</summary>
internal static class SettingConflicts
{
    internal static IEnumerable<SettingConflict> Find(SettingValues values) =>
        [.. InCluster(values), .. InSecrets(values), .. InPorts(values), .. InLimits(values), .. InHealing(values)];

    private static IEnumerable<SettingConflict> InHealing(SettingValues values)
    {
        (Setting<string> command, Setting<string> statefulSet) = (HealingSettings.Command, HealingSettings.StatefulSet);
        bool hasCommand = values.Get(command).Length > 0, hasStatefulSet = values.Get(statefulSet).Length > 0;
        if (hasCommand && hasStatefulSet)
            yield return new(command, $"{statefulSet.Name} selects a check for self-healing too. Set only one of them", statefulSet);
        if (values.Get(HealingSettings.AfterSeconds) > 0 && !hasCommand && !hasStatefulSet)
            yield return new(HealingSettings.AfterSeconds,
                "a node that is cut off is as silent as a dead one, so self-healing needs a check of its machine. "
                + $"Set {command.Option} or {statefulSet.Option}", command, statefulSet);
    }

    private static IEnumerable<SettingConflict> InCluster(SettingValues values)
    {
        AddressList seeds = values.Get(Seeds);
        bool createsCluster = !values.Get(FirstNodes).IsEmpty;
        if (!seeds.IsEmpty && createsCluster)
            yield return new(Seeds,
                "a node either creates a cluster or joins one. Set --first-nodes or --seeds, not both");
        else if (seeds.Addresses.Count == 1 && seeds.IndexOf(values.PeerAddress) == 0)
            yield return new(Seeds,
                $"{values.PeerAddress} is this node's own peer address. List members of the cluster that it should "
                + "join", Bind, Advertise, PeerPort, AdvertisePeerPort);
        if (createsCluster && !values.AdvertisesSpecificHost)
            yield return new(Advertise,
                $"with --bind {values.AdvertisedHost}, the other nodes need a host at which to reach this node. Set "
                + "--advertise to this node's host in --first-nodes");
        uint partitions = (uint)values.Get(Partitions);
        if (!uint.IsPow2(partitions))
            yield return new(Partitions,
                $"{partitions} is not a power of two. Use {BitOperations.RoundUpToPowerOf2(partitions)}, for example");
        if (values.Get(PeerDownMs) < 2 * values.Get(HeartbeatIntervalMs))
            yield return new(PeerDownMs,
                $"it must be at least two heartbeats ({values.Get(HeartbeatIntervalMs)} ms each). Raise it, or lower "
                + "heartbeat-interval-ms", HeartbeatIntervalMs);
    }

    private static IEnumerable<SettingConflict> InSecrets(SettingValues values)
    {
        (Setting<string>, Setting<string>)[] pairs =
            [(ClusterSecret, PreviousClusterSecret), (RequirePass, PreviousRequirePass)];
        foreach ((Setting<string> current, Setting<string> previous) in pairs)
        {
            if (values.Get(previous).Length > 0 && values.Get(current).Length == 0)
                yield return new(previous,
                    $"it requires {current.Name}, which is empty. Set both, or remove both", current);
        }
    }

    private static IEnumerable<SettingConflict> InPorts(SettingValues values)
    {
        var owners = new Dictionary<int, Setting>();
        foreach (Setting<int> setting in Ports)
        {
            if (values.Get(setting) is > 0 and int port && !owners.TryAdd(port, setting))
                yield return new(setting,
                    $"{port} is also used as {owners[port].Name}. Choose a different port for each", owners[port]);
        }
    }

    private static IEnumerable<SettingConflict> InLimits(SettingValues values)
    {
        if (values.Get(MaxClients) > values.SystemClientLimit)
            yield return new(MaxClients,
                $"the open file limit allows only {values.SystemClientLimit} clients. To allow more, start the node with "
                + "a higher limit (ulimit -n)");
        if (!long.IsPow2(values.Get(SegmentBytes)))
            yield return new(SegmentBytes, "it must be a power of two. Use 64mb, for example");
        bool isInMemory = values.Get(SettingTable.Storage) == StorageChoice.Memory;
        if (isInMemory && values.Get(BackupSettings.Destination).Length > 0)
            yield return new(BackupSettings.Destination,
                "backups are made from the logs on disk, and storage = memory has none. Remove one of the two "
                + "settings");
        long bulkBytesMax = Math.Min(values.BulkBytesMax, values.Get(SegmentBytes) / 2);
        if (values.CommandBytesMax < bulkBytesMax)
            yield return new(QueryBufferLimit,
                $"it must be at least the maximum argument size, {bulkBytesMax} bytes. Raise it, or lower "
                + "proto-max-bulk-len", BulkLengthMax, SegmentBytes);
    }
}
