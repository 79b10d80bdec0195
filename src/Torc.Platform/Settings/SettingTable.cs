using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Node;
using Torc.Node.Replication.Notifications;
using Torc.Platform.Logging;
using static Torc.Platform.Settings.SettingTypes;

namespace Torc.Platform.Settings;

/// <summary>
/// The values of the <c>durability</c> setting, which decides when the log is synced. The storage engine has its own
/// enum.
/// </summary>
public enum DurabilityChoice { Always, EverySecond, OperatingSystem }

public enum SwitchChoice { On, Off }

public enum CpuPolicyChoice { Batch, Normal }

public enum AbsentNodesChoice { Auto, Wait, SkipIfSafe, Skip }

public enum StorageChoice { Log, Memory }

public enum ConsistencyChoice { One, Two, Quorum, All, LocalOne, LocalQuorum, EachQuorum }

/// <summary>
/// Every setting of a node, in the order the help lists them. HadLegacyParsing marks the settings for which Torc's
/// first version treated quotes and trailing comments as part of the value.
/// </summary>
public static class SettingTable
{
    private const string Network = "Network";
    private const string Cluster = "Cluster";
    private const string Requests = "Requests";
    private const string StorageGroup = "Storage";
    private const string ClientsGroup = "Clients";
    private const string ScriptsGroup = "Scripts";
    private const string Operation = "Operation";
    internal const int ShardsMax = 64;
    internal const int EventLoopsMax = 64;
    private const int PartitionsMax = 16384;
    private const int HourMs = 3_600_000;
    private const string UseKeyspaceCommand =
        "the cluster has stored its own value since it was created; change it with 'torc database', or for one "
        + "connection with TORC.CONSISTENCY";

    private const string FixedWithCluster = "it was fixed when the cluster was created";
    private const string FixedWithDirectory =
        "it was fixed when the data directory was created; to change it, replace the node with one that has an empty "
        + "data directory";
    private const string FixedOnJoin =
        "it was fixed when the node joined; to move the node, run 'torc leave', empty its data directory, and join "
        + "again";

    public static readonly Setting<int> Port = Number(Network, "port", 6379, 1, 65535, "", "Port for Redis clients.");
    public static readonly Setting<int> PeerPort =
        Number(Network, "peer-port", 7379, 1, 65535, "", "Port for other nodes.");
    public static readonly Setting<int> HttpPort = Number(Network, "http-port", 8379, 1, 65535, "",
        "Port for the dashboard, health checks, metrics and status.");
    public static readonly Setting<int> ClusterPort = PortOrNone(Network, "cluster-port",
        "Port for Redis Cluster clients, not a cluster bus port. auto is port plus 10000, or minus 10000 if that is "
        + "too high.");
    public static readonly Setting<SwitchChoice> InfoClusterEnabled = Choice(Network, "info-cluster-enabled",
        SwitchChoice.On,
        "Whether the ordinary port reports cluster_enabled:1 and answers CLUSTER, so that cluster clients can start "
        + "there. Turn it off for programs that need a standalone server, such as JuiceFS.",
        ("on", SwitchChoice.On), ("off", SwitchChoice.Off))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<RedisVersionChoice> RedisVersion = Choice(Network, "redis-version",
        RedisVersionChoice.Auto,
        "Version that INFO, HELLO and scripts report. It does not change which commands work. auto is 8.8, or 7.2 "
        + "below cluster level 10.",
        ("auto", RedisVersionChoice.Auto), ("8.8", RedisVersionChoice.Redis8), ("7.2", RedisVersionChoice.Redis7))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<string> Bind = TextSetting(Network, "bind", "127.0.0.1",
        $"1 to {BindAddress.CountMax} IP addresses, separated by spaces",
        "Addresses on which all ports listen. * means all IPv4 interfaces, and ::* all IPv6 interfaces. A leading "
        + "minus, as in -::1, makes an address optional.",
        static text => BindAddress.ParseList(text) is not null);
    public static readonly Setting<int> EventLoops = Number(Network, "event-loops", 0, 0, EventLoopsMax,
        "; 0: one per two CPUs",
        "Threads that serve clients and peers.");
    public static readonly Setting<SwitchChoice> IoUring = Choice(Network, "io-uring", SwitchChoice.On,
        "Whether sockets use io_uring where the system allows it, which needs less CPU time than epoll.",
        ("on", SwitchChoice.On), ("off", SwitchChoice.Off));
    public static readonly Setting<string> Advertise = TextSetting(Network, "advertise", "",
        "a host name or an IP address, optionally with the client port, as in db1:16379 or [::1]:16379",
        "Address at which clients and other nodes reach this node. Defaults to the first required bind address, "
        + "preferably not a loopback address.", static text =>
        text.Length == 0 || HostAndPort.TryParse(text, out _) || Uri.CheckHostName(text) != UriHostNameType.Unknown);
    public static readonly Setting<int> AdvertisePeerPort = Number(Network, "advertise-peer-port", 0, 0, 65535,
        "; 0: same as peer-port", "External peer port, if ports are mapped.");
    public static readonly Setting<int> AdvertiseHttpPort = Number(Network, "advertise-http-port", 0, 0, 65535,
        "; 0: same as http-port", "External HTTP port, if ports are mapped.");
    public static readonly Setting<int> AdvertiseClusterPort = Number(Network, "advertise-cluster-port", 0, 0, 65535,
        "; 0: same as cluster-port", "External cluster port, if ports are mapped.");

    public static readonly Setting<AddressList> FirstNodes = Addresses(Cluster, "first-nodes",
        "Peer addresses of all nodes that create the cluster, including this one, or empty for a single node. Use "
        + "the same list on each. Members can change their addresses later.");
    public static readonly Setting<AddressList> Seeds = Addresses(Cluster, "seeds",
        "Peer addresses of some members of the cluster to join. The node needs them only until torc join admits it.");
    public static readonly Setting<string> ClusterName = TextSetting(Cluster, "cluster-name", "",
        "up to 64 letters, digits, '-', '_', '.'",
        "Distinguishes clusters that are created with the same addresses. It must match on all first nodes, "
        + "including one that returns without its data.",
        static text => text.Length == 0 || IsLabel(text));
    public static readonly Setting<string> ClusterSecret = TextSetting(Cluster, "cluster-secret", "", "text",
        "Long, random secret with which the nodes authenticate each other. Use the same value on all nodes, and "
        + "keep it off the command line. Empty requires no secret.", static text => text.Length <= 512)
        with
    { HadLegacyParsing = true, IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> PreviousClusterSecret = TextSetting(Cluster, "cluster-secret-previous", "", "text",
        "Second accepted secret, for rotating cluster-secret.", static text =>
        text.Length <= 512)
        with
    { IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> DataCenter = TextSetting(Cluster, "data-center", "dc1",
        "1 to 64 letters, digits, '-', '_', '.'", "Data center of this node.", IsLabel)
        with
    { HowToChange = FixedOnJoin, OldName = "dc", Aliases = ["datacenter", "data-centre", "datacentre"] };
    public static readonly Setting<string> Rack = TextSetting(Cluster, "rack", "rack1",
        "1 to 64 letters, digits, '-', '_', '.'",
        "Failure domain of this node within its data center.", IsLabel)
        with
    { HowToChange = "it was stored when the node joined; to change it, restart with move-on-rack-change = on" };
    public static readonly Setting<int> Weight = Number(Cluster, "weight", 100, 1, NodeInfo.WeightMax, "",
        "Relative capacity of this node. Twice the weight gets twice the partitions.")
        with
    { HowToChange = "the cluster has stored the weight since the node joined; change it with 'torc weight'" };
    public static readonly Setting<int> Partitions = Number(Cluster, "partitions", FormationSettings.DefaultPartitions,
        1, PartitionsMax, ", a power of two",
        "Number of partitions. Set it on all first nodes or on none. Below cluster level 9, the default is 256.")
        with
    { HowToChange = FixedWithCluster };
    public static readonly Setting<ReplicationFactor> ReplicationFactor = Replication(Cluster, "replication-factor", "3",
        "Number of replicas of each key. Use the same value on all first nodes, and torc replicas to change it "
        + "later. Alias: --replicas.")
        with
    {
        HowToChange = "the cluster has stored its own value since it was created; change it with 'torc replicas'",
        Aliases = ["replicas"],
    };
    public static readonly Setting<int> LevelMax = Number(Cluster, "cluster-level-max", ClusterLevel.Newest,
        ClusterLevel.Oldest, ClusterLevel.Newest, "",
        "Highest cluster level that this node accepts. Keep it at the old level for as long as you may roll back an "
        + "upgrade.")
        with
    { OldName = "level-max" };
    public static readonly Setting<int> HeartbeatIntervalMs =
        Number(Cluster, "heartbeat-interval-ms", 250, 10, 60_000, " ms", "Interval between heartbeats to each peer.");
    public static readonly Setting<int> PeerDownMs = Number(Cluster, "peer-down-ms", 2_500, 100, HourMs, " ms",
        "Time without a heartbeat after which a peer is considered down.");
    public static readonly Setting<int> ClockSkewMaxMs = Number(Cluster, "clock-skew-max-ms", 500, 10, HourMs, " ms",
        "Clock error beyond which a node reports its clock as wrong, and forwards writes to its peers.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<ConsistencyChoice> ReadConsistency = Level("read-consistency",
        "Default number of replicas that must answer a read. TORC.CONSISTENCY overrides it.");
    public static readonly Setting<ConsistencyChoice> WriteConsistency = Level("write-consistency",
        "Default number of replicas that must acknowledge a write. TORC.CONSISTENCY overrides it.");
    public static readonly Setting<PipelineOrder> DefaultPipelineOrder = Choice(
        Requests, "pipeline-order", PipelineOrder.Bulk,
        "Which pipelined commands other clients see in order: all (strict), all but eight or more consecutive calls "
        + "of one command (bulk), or those on one key (key). With key, reads of several keys can see part of a "
        + "transaction. TORC.CONSISTENCY overrides it.",
        ("strict", PipelineOrder.Strict), ("bulk", PipelineOrder.Bulk), ("key", PipelineOrder.Key))
        with
    { HowToChange = UseKeyspaceCommand };
    public static readonly Setting<int> ReadTimeoutMs = Number(Requests, "read-timeout-ms", 0, 0, HourMs,
        " ms; 0: same as write-timeout-ms",
        "Time after which a read fails with TIMEOUT. Scans, reads of several keys and pipelined reads can take "
        + "twice as long, because they retry once.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> WriteTimeoutMs = Number(Requests, "write-timeout-ms", 3_000, 10, HourMs, " ms",
        "Time after which a write fails with TIMEOUT, and its outcome is unknown. A larger read-timeout-ms applies "
        + "to writes too.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SpeculativeRetryMs = Number(Requests, "speculative-retry-ms", 50, 1, HourMs,
        " ms", "Time after which an unanswered read asks one more replica.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<SwitchChoice> SloppyQuorum = Choice(Requests, "sloppy-quorum", SwitchChoice.On,
        "Whether hints count toward the consistency level of a plain write below ALL when too few replicas are "
        + "reachable. Use the same value on all first nodes. Later, change it for each database with 'torc database'.",
        ("on", SwitchChoice.On), ("off", SwitchChoice.Off))
        with
    { HowToChange = "the cluster has stored its own value since it was created; change it with 'torc database'" };
    public static readonly Setting<long> HintBytesMax = Size(Requests, "hint-bytes-max", "1gb", "0", "1tb",
        "Maximum size of the hints that this node stores for one replica.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> HintLifetimeMinutes = Number(Requests, "hint-lifetime-minutes", 180, 0, 100_000,
        " minutes",
        "Downtime after which a replica gets no new hints. Existing hints are still delivered.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> RepairBytesPerSecondMax = Size(Requests, "repair-bytes-per-second-max", "64mb",
        "64kb", "64gb",
        "Maximum rate at which this node fetches rows for repairs and moving partitions.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> ConflictRetentionHours = Number(StorageGroup, "conflict-retention-hours", 168,
        0, 100_000, " hours",
        "How long this node keeps the lost writes of active-active databases.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> TombstoneAgeMinutes = Number(StorageGroup, "tombstone-age-minutes", 10, 0,
        1_000_000, " minutes; 0: never",
        "Longest wait before a partition collects its tombstones. Large amounts are collected within seconds.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<AbsentNodesChoice> TombstoneAbsentNodes = Choice(StorageGroup,
        "tombstone-absent-nodes", AbsentNodesChoice.Auto,
        "Whether tombstones that pile up are collected without absent nodes: never (wait), if those nodes alone "
        + "cannot meet any database's write level (skip-if-safe), or whenever a majority of replicas remains (skip). "
        + "Writes that only the absent nodes have are then dropped. auto is skip-if-safe, or wait if the cluster was "
        + "created before version 0.3 and does not evict keys. Use the same value on all nodes.",
        ("auto", AbsentNodesChoice.Auto), ("wait", AbsentNodesChoice.Wait),
        ("skip-if-safe", AbsentNodesChoice.SkipIfSafe), ("skip", AbsentNodesChoice.Skip))
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<string> Data = TextSetting(StorageGroup, "data", "./torc-data", "a directory",
        "Data directory. Each node needs its own.", static text => text.Length > 0)
        with
    { HadLegacyParsing = true, IsPath = true };
    public static readonly Setting<DurabilityChoice> Durability = Choice(StorageGroup, "durability",
        DurabilityChoice.Always,
        "When a write is synced to disk: before the reply (always), within a second (everysec), or when the "
        + "operating system decides (os). It always reaches the operating system before the reply.", ("always",
        DurabilityChoice.Always), ("everysec", DurabilityChoice.EverySecond), ("os", DurabilityChoice.OperatingSystem));
    public static readonly Setting<StorageChoice> Storage = Choice(StorageGroup, "storage", StorageChoice.Log,
        "With memory, the node keeps no log files, and loses its data when it stops.",
        ("log", StorageChoice.Log), ("memory", StorageChoice.Memory));
    public static readonly Setting<int> Shards = Number(StorageGroup, "shards", 0, 0, ShardsMax,
        "; 0: event-loops, or else one per two CPUs",
        "Number of shards, each with its own lock and log. After a change, the node rewrites its logs at startup. "
        + "With 0, the number never shrinks.");
    public static readonly Setting<long> SegmentBytes = Size(StorageGroup, "segment-bytes", "64mb", "1mb", "1gb",
        "Size of a log file. A value that is not split into chunks can fill half of it.")
        with
    { HowToChange = FixedWithDirectory };
    public static readonly Setting<long> ResidentBytesMax = Size(StorageGroup, "resident-bytes-max", "0", "0", "64tb",
        "Memory for records; the others are read from disk. With storage = memory, it is the node's capacity. 0 "
        + "means whatever maxmemory leaves, or else half of the available memory.");
    public static readonly Setting<int> CompactionLivePercentMax = Number(StorageGroup, "compaction-live-percent-max",
        50, 1, 95, " percent", "Share of live data below which log files are compacted.");
    public static readonly Setting<long> UnflushedBytesMax = Size(StorageGroup, "unflushed-bytes-max", "64mb", "1mb",
        "16gb", "Log bytes per shard that can wait for the disk before further writes wait.");

    public static readonly Setting<string> RequirePass = TextSetting(ClientsGroup, "requirepass", "", "text",
        "Password of the default user on this node, unless ACL rules set one.", static text => text.Length <= 512)
        with
    { HadLegacyParsing = true, IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> PreviousRequirePass = TextSetting(ClientsGroup, "requirepass-previous", "", "text",
        "Second accepted password, for rotating requirepass.", static text =>
        text.Length <= 512)
        with
    { IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<int> MaxClients = Number(ClientsGroup, "maxclients", 10_000, 1, 1_000_000, "",
        "Maximum number of client connections. The open file limit can lower it.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> Timeout = Number(ClientsGroup, "timeout", 0, 0, 31_536_000,
        " seconds; 0: never", "Idle time after which a client connection is closed.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> KeepAliveSeconds = Number(ClientsGroup, "tcp-keepalive", 300, 0, 32_767,
        " seconds; 0: off",
        "Idle time before keepalive probes, for new connections. A client that answers none is disconnected after "
        + "twice this time.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<OutputLimits> OutputBufferLimit = Limits(ClientsGroup, "client-output-buffer-limit",
        "256mb",
        "Pending replies at which a client that has stopped reading is disconnected. A slow reader is throttled "
        + "instead. For subscribers, the default is 32 MiB, or 8 MiB for a minute.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> OutputStallSeconds = Number(ClientsGroup, "client-output-stall-seconds", 60, 1,
        86_400, " seconds", "Time after which a client that reads no pending replies is disconnected.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> PipelinedCommandsMax = Number(ClientsGroup, "pipelined-commands-max", 8_192, 0,
        int.MaxValue, "; 0: no limit",
        "Commands in progress that pipelining connections share; further commands wait. While commands are slow, "
        + "the node lowers it to as little as an eighth.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> TrackedKeysMax = Number(ClientsGroup, "tracking-table-max-keys", 1_000_000, 0,
        int.MaxValue, "; 0: no limit",
        "Keys that the node tracks for CLIENT TRACKING before it invalidates unchanged ones.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<long> QueryBufferLimit = Size(ClientsGroup, "client-query-buffer-limit", "1gb",
        "1mb", "4gb",
        "Maximum size of one command. If you lower proto-max-bulk-len, the default becomes twice that, but at least "
        + "64mb. Values above 1gb count as 1gb.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<long> BulkLengthMax = SizeOrNone(ClientsGroup, "proto-max-bulk-len", "1kb", "512mb",
        "Maximum size of one argument. 0 means 512 MiB. Only SET and its variants accept more than half of "
        + "segment-bytes.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> ScriptTimeMaxMs = Number(
        ScriptsGroup, "script-time-max-ms", 5_000, 1, HourMs, " ms",
        "CPU time after which a script or function is aborted. Waiting does not count.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> ScriptMemoryMax = Size(
        ScriptsGroup, "script-memory-max", "64mb", "1mb", "1gb",
        "Memory at which a script or function is aborted.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> BusyReplyThreshold = Number(
        ScriptsGroup, "busy-reply-threshold", 0, 0, int.MaxValue, " ms; 0: never",
        "Running time of a script after which other commands get BUSY, as in Redis. With 0, only commands on its "
        + "keys wait.")
        with
    { IsRuntimeMutable = true, Aliases = ["lua-time-limit"] };

    public static readonly Setting<CpuPolicyChoice> ProcessorPolicy = Choice(Operation, "cpu-scheduling-policy",
        CpuPolicyChoice.Batch,
        "Linux scheduling policy, unless the process starts with one other than SCHED_OTHER. batch needs less CPU "
        + "time, and normal gives lower latency when other programs keep every CPU busy.",
        ("batch", CpuPolicyChoice.Batch), ("normal", CpuPolicyChoice.Normal))
        with
    { OldName = "processor-policy" };
    public static readonly Setting<LineLevel> LogLevel = Choice(Operation, "log-level", LineLevel.Info,
        "Minimum severity of the messages on standard error.", ("debug", LineLevel.Debug),
        ("info", LineLevel.Info), ("warning", LineLevel.Warning), ("error", LineLevel.Error))
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<KeyEventKinds> KeyEvents = EventFlags(Operation, "notify-keyspace-events",
        "Keyspace notifications to publish: K and E select keyspace and keyevent channels, g generic commands, $ "
        + "strings, l lists, s sets, h hashes, z sorted sets, a arrays, x expiry, A all of these events, n new keys, "
        + "m misses, o overwrites and c type changes. Setting it on one node applies it to all.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SlowLogSlowerThan = Number(Operation, "slowlog-log-slower-than", 10_000, -1,
        int.MaxValue, " microseconds; -1: none",
        "Time from arrival to reply at which a command enters the slow log, without its passwords.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SlowLogMaxLength = Number(Operation, "slowlog-max-len", 128, 0, 100_000, "",
        "Entries that the slow log keeps.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> LatencyMonitorThreshold = Number(Operation, "latency-monitor-threshold", 0, 0,
        HourMs, " ms; 0: off",
        "Duration at which LATENCY records a command, log write, log sync or expiry cycle.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<DebugAccess> EnableDebugCommand = Choice(Operation, "enable-debug-command",
        DebugAccess.No,
        "Who can run DEBUG: nobody, clients on this machine, or all clients.",
        ("no", DebugAccess.No), ("local", DebugAccess.Local), ("yes", DebugAccess.Yes));

    /// <summary>All settings, in the order in which the help lists them.</summary>
    public static IReadOnlyList<Setting> All { get; } =
    [
        Port, PeerPort, HttpPort, ClusterPort, MemcachedSettings.Port, SqlSettings.Port, Bind,
        InfoClusterEnabled, RedisVersion, UnixSocketSettings.File, UnixSocketSettings.Permissions,
        EventLoops, IoUring, Advertise, AdvertisePeerPort, AdvertiseHttpPort, AdvertiseClusterPort,
        .. SentinelSettings.All,
        FirstNodes, Seeds, ClusterName, ClusterSecret, PreviousClusterSecret, DataCenter, Rack, Weight, Partitions,
        ReplicationFactor, LevelMax, HeartbeatIntervalMs, PeerDownMs, ClockSkewMaxMs,
        ReadConsistency, WriteConsistency, DefaultPipelineOrder, ReadTimeoutMs, WriteTimeoutMs,
        SpeculativeRetryMs, SloppyQuorum, HintBytesMax, HintLifetimeMinutes, RepairBytesPerSecondMax,
        Data, Durability, Storage, Shards, SegmentBytes, ResidentBytesMax, CompactionLivePercentMax, UnflushedBytesMax, TombstoneAgeMinutes,
        TombstoneAbsentNodes, ConflictRetentionHours,
        EncryptionSettings.KeyFile, EncryptionSettings.KeyCommand,
        CacheSettings.MaxMemory, CacheSettings.Scope, CacheSettings.Policy,
        .. SearchSettings.All,
        RequirePass, PreviousRequirePass, MaxClients, Timeout, KeepAliveSeconds,
        OutputBufferLimit, OutputStallSeconds, TrackedKeysMax, QueryBufferLimit, BulkLengthMax,
        PipelinedCommandsMax,
        .. UserSettings.All,
        .. ValkeySettings.All,
        HotKeySettings.Coalescing,
        DashboardSettings.Commands,
        DashboardSettings.Data,
        DashboardSettings.Watch,
        ScriptTimeMaxMs, ScriptMemoryMax, BusyReplyThreshold,
        .. DataTypeSettings.All,
        MapReduceSettings.TimeoutMs, MapReduceSettings.MemoryMax,
        .. SqlSettings.Limits,
        ProcessorPolicy, LogLevel, KeyEvents, SlowLogSlowerThan, SlowLogMaxLength, LatencyMonitorThreshold, EnableDebugCommand,
        .. BackupSettings.All,
        .. ScalingSettings.All,
        .. HealingSettings.All,
        .. TlsSettings.All,
        .. TelemetrySettings.All,
        .. CommandLogSettings.All,
    ];

    /// <summary>The TCP ports on which a node can listen.</summary>
    internal static IReadOnlyList<Setting<int>> Ports { get; } =
    [
        Port, PeerPort, HttpPort, ClusterPort, MemcachedSettings.Port, SqlSettings.Port, SentinelSettings.Port,
        SentinelSettings.ReplicaPort,
    ];

    private static readonly Dictionary<string, Setting> ByName = All
        .SelectMany(static setting => setting.AcceptedNames.Select(name => KeyValuePair.Create(name, setting)))
        .ToDictionary(StringComparer.Ordinal);

    /// <summary>
    /// Finds a setting by its name or alias, ignoring case and accepting underscores for hyphens. Returns null if there
    /// is none.
    /// </summary>
    public static Setting? Find(string name) => ByName.GetValueOrDefault(Normalize(name));

    /// <summary>Converts a setting name to its canonical form: lowercase, with hyphens.</summary>
    internal static string Normalize(string name) => name.Replace('_', '-').ToLowerInvariant();

    private static Setting<ConsistencyChoice> Level(string name, string description) =>
        Choice(Requests, name, ConsistencyChoice.Quorum, description, ("one", ConsistencyChoice.One),
            ("two", ConsistencyChoice.Two), ("quorum", ConsistencyChoice.Quorum), ("all", ConsistencyChoice.All),
            ("local_one", ConsistencyChoice.LocalOne), ("local_quorum", ConsistencyChoice.LocalQuorum), ("each_quorum", ConsistencyChoice.EachQuorum)) with
        {
            HowToChange = UseKeyspaceCommand,
        };

    private static string MaskSecret(string value) => value.Length == 0 ? "" : "(set)";

    internal static bool IsLabel(string text) =>
        text.Length is >= 1 and <= 64 && text.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_' or '.');
}
