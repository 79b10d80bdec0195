using System.Collections.Frozen;
using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Replication;
using Torc.Core.Rows.Streams;
using Torc.Hosting.Shards;
using Torc.Node;
using Torc.Node.Replication.LocalReads;
using Torc.Node.Replication.Rows;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;
using Torc.Protocols.Resp;
using Torc.Scripts;
using Torc.Storage;

namespace Torc.Hosting;

/// <summary>Turns a user's settings into the options of the layers below.</summary>
internal static class NodeConfiguration
{
    /// <summary>How much longer a node that forwards a request waits than the coordinator that runs it.</summary>
    private const int ForwardGraceMs = 500;

    internal static NodeOptions Options(SettingValues settings) => new()
    {
        OperationTimeoutMs = Math.Max(settings.Get(SettingTable.ReadTimeoutMs), settings.Get(SettingTable.WriteTimeoutMs)),
        ForwardTimeoutMs = Math.Max(settings.Get(SettingTable.ReadTimeoutMs), settings.Get(SettingTable.WriteTimeoutMs)) + ForwardGraceMs,
        ReadTimeoutMs = settings.Get(SettingTable.ReadTimeoutMs) is > 0 and int readTimeoutMs ? readTimeoutMs : null,
        SpeculativeReadMs = settings.Get(SettingTable.SpeculativeRetryMs),
        HeartbeatIntervalMs = settings.Get(SettingTable.HeartbeatIntervalMs),
        PeerSilenceMs = settings.Get(SettingTable.PeerDownMs),
        HintBytesPerTargetMax = settings.Get(SettingTable.HintBytesMax),
        HintLifetimeMs = settings.Get(SettingTable.HintLifetimeMinutes) * 60_000L,
        RepairBytesPerSecondMax = settings.Get(SettingTable.RepairBytesPerSecondMax),
        ConflictRetentionMs = settings.Get(SettingTable.ConflictRetentionHours) * 3_600_000L,
        TombstoneAgeMs = settings.Get(SettingTable.TombstoneAgeMinutes) * 60_000L,
        AbsentNodes = settings.Get(SettingTable.TombstoneAbsentNodes) switch
        {
            AbsentNodesChoice.Wait => AbsentNodePolicy.Wait,
            AbsentNodesChoice.SkipIfSafe => AbsentNodePolicy.SkipIfSafe,
            AbsentNodesChoice.Skip => AbsentNodePolicy.Skip,
            _ => AbsentNodePolicy.Auto,
        },
        SelfHealAfterMs = settings.Get(HealingSettings.AfterSeconds) * 1_000L,
        MovesOnRackChange = settings.Get(HealingSettings.MoveOnRackChange) == SwitchChoice.On,
        Eviction = settings.Get(CacheSettings.Policy),
        ProcessBytesMax = CacheSettings.LimitOf(settings, MemoryScope.Process),
        DataBytesMax = CacheSettings.LimitOf(settings, MemoryScope.Data),
        LocalReads = new LocalReadOptions { IsClockReliable = !PortableMode.IsOn },
        HotKeys = HotKeySettings.Options(settings),
        Dialect = ValkeySettings.DialectOf(settings),
        AvailabilityZone = settings.Get(ValkeySettings.AvailabilityZone),
        ReportsClusterEnabled = settings.Get(SettingTable.InfoClusterEnabled) == SwitchChoice.On,
        SlowLogFromMicros = settings.Get(SettingTable.SlowLogSlowerThan),
        SlowLogLengthMax = settings.Get(SettingTable.SlowLogMaxLength),
        LargeRequestFromBytes = settings.Get(CommandLogSettings.RequestBytes),
        LargeRequestLogLengthMax = settings.Get(CommandLogSettings.RequestLogLength),
        LargeReplyFromBytes = settings.Get(CommandLogSettings.ReplyBytes),
        LargeReplyLogLengthMax = settings.Get(CommandLogSettings.ReplyLogLength),
        LatencyMonitorFromMs = settings.Get(SettingTable.LatencyMonitorThreshold),
        KeyEvents = settings.Get(SettingTable.KeyEvents),
        Families = new CommandOptions // a family is a group of related commands
        {
            ReportedRelease = settings.Get(SettingTable.RedisVersion) switch
            {
                RedisVersionChoice.Redis8 => RedisRelease.Redis8,
                RedisVersionChoice.Redis7 => RedisRelease.Redis7,
                _ => null,
            },
            Search = SearchSettings.Options(settings, ProcessLimits.MemoryBytes),
            Scripts = new ScriptLimits
            {
                StepsMax = (long)settings.Get(SettingTable.ScriptTimeMaxMs) * ScriptLimits.StepsPerMs,
                MemoryBytesMax = settings.Get(SettingTable.ScriptMemoryMax),
            },
            BusyThresholdMs = settings.Get(SettingTable.BusyReplyThreshold),
            SparseHyperLogLogBytesMax = (int)settings.Get(DataTypeSettings.SparseBytesMax),
            StreamBlockEntriesMax = settings.Get(DataTypeSettings.StreamBlockEntriesMax),
            SeriesDuplicatePolicy = settings.Get(DataTypeSettings.SeriesDuplicatePolicy),
            StreamIdempotency = IdempotencyHeader.Default with
            {
                DurationSeconds = settings.Get(DataTypeSettings.IdempotencySeconds),
                IdsMax = settings.Get(DataTypeSettings.IdempotencyIdsMax),
            },
            RefusesUnknownRdbVersions = settings.Get(DataTypeSettings.VersionCheck) == RdbVersionCheck.Strict,
        },
        MapReduceTimeoutMs = settings.Get(MapReduceSettings.TimeoutMs),
        MapReduceMemoryBytesMax = settings.Get(MapReduceSettings.MemoryMax),
        PipelinedCommandsMax = settings.Get(SettingTable.PipelinedCommandsMax),
        TrackedKeysMax = settings.Get(SettingTable.TrackedKeysMax),
        ClockSkewMsMax = settings.Get(SettingTable.ClockSkewMaxMs),
        DebugAccess = settings.Get(SettingTable.EnableDebugCommand),
    };

    /// <param name="settings">The user's settings.</param>
    /// <param name="founders">
    /// If the node is already a member, the cluster's first nodes as recorded in its data directory. Otherwise null.
    /// </param>
    internal static FormationSettings Formation(SettingValues settings, string? founders)
    {
        ConsistencyLevel read = Level(settings.Get(SettingTable.ReadConsistency));
        ConsistencyLevel write = Level(settings.Get(SettingTable.WriteConsistency));
        bool sloppy = settings.Get(SettingTable.SloppyQuorum) == SwitchChoice.On;
        var database = new KeyspaceSettings(0, read, write, sloppy)
        {
            PipelineOrder = settings.Get(SettingTable.DefaultPipelineOrder),
        };
        return new FormationSettings(
            [.. settings.FirstNodes.Addresses.Select(static address => address.ToString())],
            settings.IsDefault(SettingTable.Partitions) ? null : settings.Get(SettingTable.Partitions),
            settings.Get(SettingTable.ReplicationFactor),
            [.. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax).Select(id => database with { Id = (byte)id })])
        {
            Name = settings.Get(SettingTable.ClusterName),
            OriginalFirstNodes = founders?.Split(',', StringSplitOptions.RemoveEmptyEntries),
            LevelMax = (byte)settings.Get(SettingTable.LevelMax),
            Seeds = [.. settings.Get(SettingTable.Seeds).Addresses.Select(static address => address.ToString())],
        };
    }

    /// <summary>Describes this node. Its birth is the random ID of its data directory.</summary>
    internal static NodeInfo Self(SettingValues settings, ushort id, ulong birth) => new(
        id, settings.PeerAddress.ToString(), settings.AdvertisedHost,
        settings.AdvertisedRespPort, settings.AdvertisedHttpPort,
        settings.Get(SettingTable.DataCenter), settings.Get(SettingTable.Rack), settings.Get(SettingTable.Weight), birth);

    /// <summary>
    /// Adjusts the description of a node that is already a member. If its settings give no reachable host, it keeps the
    /// host in the cluster map, so that its peers can still connect to it.
    /// </summary>
    internal static NodeInfo Member(SettingValues settings, NodeInfo self, ClusterMap? map) =>
        !settings.AdvertisesSpecificHost && map?.NodeOf(self.Id) is { } listed && HostAndPort.TryParse(listed.PeerAddress, out HostAndPort known)
            ? self with { PeerAddress = (known with { Port = settings.PeerAddress.Port }).ToString() }
            : self;

    internal static StorageOptions Storage(SettingValues settings, long segmentBytes, int shard, int shards) => new()
    {
        SegmentBytes = (int)segmentBytes,
        ResidentBytesMax = new MemoryLimits(settings, ProcessLimits.MemoryBytes).RecordBytes / shards,
        Durability = Durability(settings),
        Mode = settings.Get(SettingTable.Storage) == StorageChoice.Log ? StorageMode.Log : StorageMode.Memory,
        CompactionLiveRatioMax = settings.Get(SettingTable.CompactionLivePercentMax) / 100.0,
        UnflushedBytesMax = settings.Get(SettingTable.UnflushedBytesMax),
        LargeRows = new LargeCollections(),
        ShardIndex = shard,
    };

    internal static Durability Durability(SettingValues settings) => settings.Get(SettingTable.Durability) switch
    {
        DurabilityChoice.Always => Torc.Storage.Durability.Always,
        DurabilityChoice.EverySecond => Torc.Storage.Durability.EverySecond,
        _ => Torc.Storage.Durability.OperatingSystem,
    };

    internal static RespLimits Limits(SettingValues settings) => new()
    {
        BulkBytesMax = (int)settings.BulkBytesMax,
        CommandBytesMax = (int)Math.Min(settings.CommandBytesMax, int.MaxValue / 2),
        // Whether text right after a closing quote in an inline command continues the same argument.
        AllowsTextAfterQuote = ValkeySettings.DialectOf(settings).AllowsTextAfterQuote,
    };

    /// <summary>
    /// Returns every setting for CONFIG GET, including the Redis names that clients and tools ask for.
    /// </summary>
    /// <param name="settings">The user's settings.</param>
    /// <param name="clusterPort">The port on which the node listens for cluster clients.</param>
    /// <param name="effective">The effective values from <see cref="FixedSettings"/>, which override the user's.</param>
    internal static FrozenDictionary<string, string> ConfigValues(SettingValues settings, int clusterPort, IReadOnlyDictionary<Setting, object> effective)
    {
        var shown = new Dictionary<string, string>(RedisSettings.ConfigValues(settings), StringComparer.Ordinal)
        {
            ["appendonly"] = settings.Get(SettingTable.Storage) == StorageChoice.Log ? "yes" : "no",
            ["appendfsync"] = settings.Get(SettingTable.Durability) switch
            {
                DurabilityChoice.Always => "always",
                DurabilityChoice.EverySecond => "everysec",
                _ => "no",
            },
            ["dir"] = settings.Get(SettingTable.Data),
        };
        foreach (Setting setting in SettingTable.All)
        {
            foreach (string name in setting.ReportedNames)
                shown[name] = setting.Show(effective.GetValueOrDefault(setting) ?? settings.EntryOf(setting).Value);
        }
        shown[SettingTable.ClusterPort.Name] = SettingTable.ClusterPort.Show(clusterPort);
        return shown.ToFrozenDictionary(StringComparer.Ordinal);
    }

    internal static ConsistencyLevel Level(ConsistencyChoice choice) => choice switch
    {
        ConsistencyChoice.One => ConsistencyLevel.One,
        ConsistencyChoice.Two => ConsistencyLevel.Two,
        ConsistencyChoice.All => ConsistencyLevel.All,
        ConsistencyChoice.LocalOne => ConsistencyLevel.LocalOne,
        ConsistencyChoice.LocalQuorum => ConsistencyLevel.LocalQuorum,
        ConsistencyChoice.EachQuorum => ConsistencyLevel.EachQuorum,
        _ => ConsistencyLevel.Quorum,
    };
}
