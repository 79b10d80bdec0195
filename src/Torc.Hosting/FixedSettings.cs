using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Platform.Data;
using Torc.Platform.Settings;

namespace Torc.Hosting;

/// <summary>
/// Settings that apply only when a cluster or a data directory is created. After that, the stored values are in effect,
/// and the configured values are ignored.
/// </summary>
internal static class FixedSettings
{
    /// <summary>Returns the effective values of the settings that are already fixed.</summary>
    /// <param name="identity">The identity stored in the data directory.</param>
    /// <param name="map">The cluster map, or null if the node has no cluster yet.</param>
    /// <param name="self">This node's ID in the map.</param>
    internal static Dictionary<Setting, object> Effective(Identity identity, ClusterMap? map, ushort self)
    {
        var effective = new Dictionary<Setting, object>
        {
            [SettingTable.Shards] = (int)identity.ShardCount,
            [SettingTable.SegmentBytes] = identity.SegmentBytes,
        };
        if (map is null)
            return effective;
        KeyspaceSettings first = map.Keyspaces[0];
        effective[SettingTable.Partitions] = map.PartitionCount;
        effective[SettingTable.ReplicationFactor] = map.WantedReplicas;
        effective[SettingTable.ReadConsistency] = Choice(first.Read);
        effective[SettingTable.WriteConsistency] = Choice(first.Write);
        effective[SettingTable.DefaultPipelineOrder] = first.PipelineOrder;
        effective[SettingTable.SloppyQuorum] = first.Sloppy ? SwitchChoice.On : SwitchChoice.Off;
        if (map.NodeOf(self) is not { } node)
            return effective;
        effective[SettingTable.DataCenter] = node.DataCenter;
        effective[SettingTable.Rack] = node.Rack;
        effective[SettingTable.Weight] = (int)node.Weight;
        return effective;
    }

    /// <summary>
    /// Returns a message for each setting whose configured value differs from its effective value, with advice on how
    /// to change it.
    /// </summary>
    internal static IEnumerable<string> Differences(SettingValues settings, IReadOnlyDictionary<Setting, object> effective)
    {
        foreach ((Setting setting, object actual) in effective.OrderBy(static pair => pair.Key.Name, StringComparer.Ordinal))
        {
            object given = settings.EntryOf(setting).Value;
            // ShardCountChange applies and reports a different number of shards.
            bool isChosen = !settings.IsDefault(setting) && setting != SettingTable.Shards;
            bool moves = setting == SettingTable.Rack
                && settings.Get(HealingSettings.MoveOnRackChange) == SwitchChoice.On;
            if ((isChosen || moves) && !setting.IsSame(given, actual))
            {
                yield return $"{setting.Name} is {setting.Show(actual)}, not {setting.Show(given)} "
                    + $"({settings.SourceOf(setting)}): "
                    + (moves ? "the node will move once all members are up and in sync" : setting.HowToChange);
            }
        }
    }

    private static ConsistencyChoice Choice(ConsistencyLevel level) =>
        Enum.GetValues<ConsistencyChoice>().First(choice => NodeConfiguration.Level(choice) == level);
}
