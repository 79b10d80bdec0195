using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Server.Platform.Data;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting;

/// <summary>
/// Settings that say how a cluster or a data directory is to be made. Once there is one, it has its own values, and what the user writes changes
/// nothing: here is what counts.
/// </summary>
internal static class FixedSettings
{
    /// <summary>The values that count, of those settings that are fixed by now.</summary>
    /// <param name="identity">Of the data directory.</param>
    /// <param name="map">Of the cluster, or null before there is one.</param>
    /// <param name="self">This node's id in it.</param>
    internal static Dictionary<Setting, object> Counting(Identity identity, ClusterMap? map, ushort self)
    {
        var counting = new Dictionary<Setting, object>
        {
            [SettingTable.Shards] = (int)identity.ShardCount,
            [SettingTable.SegmentBytes] = identity.SegmentBytes,
        };
        if (map is null)
            return counting;
        KeyspaceSettings first = map.Keyspaces[0];
        counting[SettingTable.Partitions] = map.PartitionCount;
        counting[SettingTable.ReplicationFactor] = map.Copies;
        counting[SettingTable.ReadConsistency] = Choice(first.Read);
        counting[SettingTable.WriteConsistency] = Choice(first.Write);
        counting[SettingTable.DefaultPipelineOrder] = first.PipelineOrder;
        counting[SettingTable.SloppyQuorum] = first.Sloppy ? SwitchChoice.On : SwitchChoice.Off;
        if (map.NodeOf(self) is not { } node)
            return counting;
        counting[SettingTable.DataCentre] = node.DataCentre;
        counting[SettingTable.Rack] = node.Rack;
        counting[SettingTable.Weight] = (int)node.Weight;
        return counting;
    }

    /// <summary>One line for each that the user wrote otherwise: what counts, and how it is changed.</summary>
    internal static IEnumerable<string> Differences(SettingValues settings, IReadOnlyDictionary<Setting, object> counting)
    {
        foreach ((Setting setting, object counts) in counting.OrderBy(static pair => pair.Key.Name, StringComparer.Ordinal))
        {
            object given = settings.Written(setting).Value;
            bool isChosen = !settings.IsDefault(setting) && setting != SettingTable.Shards; // see ShardCountChange
            bool moves = setting == SettingTable.Rack
                && settings.Get(HealingSettings.MoveOnRackChange) == SwitchChoice.On;
            if ((isChosen || moves) && !setting.IsSame(given, counts))
            {
                yield return $"{setting.Name} is {setting.Show(counts)}, not {setting.Show(given)} "
                    + $"({settings.PlaceOf(setting)}): "
                    + (moves ? "the node will move once all members are up and in sync" : setting.HowToChange);
            }
        }
    }

    private static ConsistencyChoice Choice(ConsistencyLevel level) =>
        Enum.GetValues<ConsistencyChoice>().First(choice => NodeConfiguration.Level(choice) == level);
}
