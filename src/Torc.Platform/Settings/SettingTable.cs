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
        Number(Network, "peer-port", 7379, 1, 65535, "", "Port for connections from other nodes of the cluster.");
    public static readonly Setting<int> HttpPort = Number(Network, "http-port", 8379, 1, 65535, "",
        "HTTP port for the dashboard, health checks, metrics and status.");
    public static readonly Setting<int> ClusterPort = PortOrNone(Network, "cluster-port",
        "Port for Redis clients in cluster mode. auto is the client port plus 10000, or minus 10000 if that would be "
        + "too high. This is a second client port, not the bus port of Redis Cluster.");
    public static readonly Setting<SwitchChoice> InfoClusterEnabled = Choice(Network, "info-cluster-enabled",
        SwitchChoice.On,
        "Whether the ordinary port also reports cluster_enabled:1 and answers CLUSTER, so that cluster clients can "
        + "start there. Turn it off for programs that must see a standalone server, such as JuiceFS.",
        ("on", SwitchChoice.On), ("off", SwitchChoice.Off))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<RedisVersionChoice> RedisVersion = Choice(Network, "redis-version",
        RedisVersionChoice.Auto,
        "Redis version that INFO, HELLO and scripts report, by which clients choose their commands. auto is 8.8 from "
        + "cluster level 10 on, and 7.2 below it. The setting does not change which commands work.",
        ("auto", RedisVersionChoice.Auto), ("8.8", RedisVersionChoice.Redis8), ("7.2", RedisVersionChoice.Redis7))
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<string> Bind = TextSetting(Network, "bind", "127.0.0.1",
        $"1 to {BindAddress.CountMax} IP addresses, separated by spaces",
        "Addresses on which all ports listen. 0.0.0.0 or * means all IPv4 interfaces, and ::* all IPv6 interfaces. An "
        + "address with a leading minus, such as -::1, is skipped if this machine does not have it.",
        static text => BindAddress.ParseList(text) is not null);
    public static readonly Setting<int> EventLoops = Number(Network, "event-loops", 0, 0, EventLoopsMax,
        "; 0: one per two CPUs",
        "Number of threads that serve clients and peers.");
    public static readonly Setting<SwitchChoice> IoUring = Choice(Network, "io-uring", SwitchChoice.On,
        "Whether to use io_uring for sockets, which needs less CPU time. With off, or where the system does not allow "
        + "io_uring, the node uses epoll.", ("on", SwitchChoice.On), ("off", SwitchChoice.Off));
    public static readonly Setting<string> Advertise = TextSetting(Network, "advertise", "",
        "a host name or an IP address, optionally with the client port, as in db1:16379 or [::1]:16379",
        "Host at which clients and other nodes reach this node, plus the client port if ports are mapped. Defaults to "
        + "the first required --bind address, preferably not a loopback address.", static text =>
        text.Length == 0 || HostAndPort.TryParse(text, out _) || Uri.CheckHostName(text) != UriHostNameType.Unknown);
    public static readonly Setting<int> AdvertisePeerPort = Number(Network, "advertise-peer-port", 0, 0, 65535,
        "; 0: same as peer-port", "Port at which other nodes reach the peer port, if ports are mapped.");
    public static readonly Setting<int> AdvertiseHttpPort = Number(Network, "advertise-http-port", 0, 0, 65535,
        "; 0: same as http-port", "Port at which other nodes and browsers reach the HTTP port, if ports are mapped.");
    public static readonly Setting<int> AdvertiseClusterPort = Number(Network, "advertise-cluster-port", 0, 0, 65535,
        "; 0: same as cluster-port", "Port at which cluster clients reach the cluster port, if ports are mapped.");

    public static readonly Setting<AddressList> FirstNodes = Addresses(Cluster, "first-nodes",
        "Peer addresses of all nodes that create the cluster, including this one. Use the same list on each of them, "
        + "or leave it empty for a single node. Once the cluster exists, its members use the cluster map instead and "
        + "can change their addresses.");
    public static readonly Setting<AddressList> Seeds = Addresses(Cluster, "seeds",
        "Peer addresses of some members of a running cluster that this node should join. The node waits until torc "
        + "join admits it, and no longer needs the seeds after that.");
    public static readonly Setting<string> ClusterName = TextSetting(Cluster, "cluster-name", "",
        "up to 64 letters, digits, '-', '_', '.'",
        "Name that distinguishes clusters created with the same addresses. Use the same value on all first nodes. A "
        + "node without data is readmitted as a first node that lost its data only if the cluster names match.",
        static text => text.Length == 0 || IsLabel(text));
    public static readonly Setting<string> ClusterSecret = TextSetting(Cluster, "cluster-secret", "", "text",
        "Shared secret with which the nodes authenticate each other. Use the same long, random value on all nodes, and "
        + "put it in a file or an environment variable, not on the command line. If it is empty, no secret is required "
        + "of peers.", static text => text.Length <= 512)
        with
    { HadLegacyParsing = true, IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> PreviousClusterSecret = TextSetting(Cluster, "cluster-secret-previous", "", "text",
        "Second secret that is also accepted while you rotate cluster-secret one node at a time.", static text =>
        text.Length <= 512)
        with
    { IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> DataCenter = TextSetting(Cluster, "data-center", "dc1",
        "1 to 64 letters, digits, '-', '_', '.'", "Data center of this node.", IsLabel)
        with
    { HowToChange = FixedOnJoin, OldName = "dc", Aliases = ["datacenter", "data-centre", "datacentre"] };
    public static readonly Setting<string> Rack = TextSetting(Cluster, "rack", "rack1",
        "1 to 64 letters, digits, '-', '_', '.'",
        "Rack of this node, which is its failure domain within the data center.", IsLabel)
        with
    { HowToChange = "it was stored when the node joined; to change it, restart with move-on-rack-change = on" };
    public static readonly Setting<int> Weight = Number(Cluster, "weight", 100, 1, NodeInfo.WeightMax, "",
        "Capacity of this node relative to the others. A node with weight 200 gets twice as many partitions as a node "
        + "with weight 100.")
        with
    { HowToChange = "the cluster has stored the weight since the node joined; change it with 'torc weight'" };
    public static readonly Setting<int> Partitions = Number(Cluster, "partitions", FormationSettings.DefaultPartitions,
        1, PartitionsMax, ", a power of two",
        "Number of partitions. It is fixed when the cluster is created. Set it on all first nodes or on none; nodes "
        + "that join later do not need it. A cluster that is created below cluster level 9 gets 256 by default.")
        with
    { HowToChange = FixedWithCluster };
    public static readonly Setting<ReplicationFactor> ReplicationFactor = Replication(Cluster, "replication-factor", "3",
        "Number of replicas of each key, in total or per data center. Use the same value on all first nodes, and torc "
        + "replicas to change it in a running cluster. Alias: --replicas.")
        with
    {
        HowToChange = "the cluster has stored its own value since it was created; change it with 'torc replicas'",
        Aliases = ["replicas"],
    };
    public static readonly Setting<int> LevelMax = Number(Cluster, "cluster-level-max", ClusterLevel.Newest,
        ClusterLevel.Oldest, ClusterLevel.Newest, "",
        "Highest cluster level that this node accepts. Keep it at the old level during a rolling upgrade if you want "
        + "to be able to roll back. Torc 0.1 knows this setting only as level-max.")
        with
    { OldName = "level-max" };
    public static readonly Setting<int> HeartbeatIntervalMs =
        Number(Cluster, "heartbeat-interval-ms", 250, 10, 60_000, " ms", "Interval between heartbeats to each peer.");
    public static readonly Setting<int> PeerDownMs = Number(Cluster, "peer-down-ms", 2_500, 100, HourMs, " ms",
        "Time without a heartbeat after which a peer is considered down. It should span several heartbeats.");
    public static readonly Setting<int> ClockSkewMaxMs = Number(Cluster, "clock-skew-max-ms", 500, 10, HourMs, " ms",
        "The difference from the cluster's time beyond which a node reports its clock as wrong, and forwards client "
        + "writes to its peers.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<ConsistencyChoice> ReadConsistency = Level("read-consistency",
        "Default consistency level for reads: how many replicas must answer. A connection can override it with "
        + "TORC.CONSISTENCY.");
    public static readonly Setting<ConsistencyChoice> WriteConsistency = Level("write-consistency",
        "Default consistency level for writes: how many replicas must acknowledge. A connection can override it with "
        + "TORC.CONSISTENCY.");
    public static readonly Setting<PipelineOrder> DefaultPipelineOrder = Choice(
        Requests, "pipeline-order", PipelineOrder.Bulk,
        "Which of a connection's pipelined commands other clients see in order. With strict, all of them. With bulk, "
        + "all but eight or more consecutive calls of one command. With key, only the commands on one key, and reads "
        + "of several keys can see part of a transaction. A connection can override it with TORC.CONSISTENCY.",
        ("strict", PipelineOrder.Strict), ("bulk", PipelineOrder.Bulk), ("key", PipelineOrder.Key))
        with
    { HowToChange = UseKeyspaceCommand };
    public static readonly Setting<int> ReadTimeoutMs = Number(Requests, "read-timeout-ms", 0, 0, HourMs,
        " ms; 0: same as write-timeout-ms",
        "Time after which a read that has not reached its consistency level fails with TIMEOUT. A scan, a read of "
        + "several keys and a pipelined read can make a second attempt, which gets the same time.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> WriteTimeoutMs = Number(Requests, "write-timeout-ms", 3_000, 10, HourMs, " ms",
        "Time after which a write that has not reached its consistency level fails with TIMEOUT, which means that its "
        + "outcome is unknown. If read-timeout-ms is larger, it applies to writes too.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SpeculativeRetryMs = Number(Requests, "speculative-retry-ms", 50, 1, HourMs,
        " ms", "Time after which a read asks one more replica if the chosen replicas have not answered.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<SwitchChoice> SloppyQuorum = Choice(Requests, "sloppy-quorum", SwitchChoice.On,
        "Whether hints count toward the consistency level of a plain write below ALL when too few replicas can be "
        + "reached. With off, the write fails instead. It must be the same on all first nodes.",
        ("on", SwitchChoice.On), ("off", SwitchChoice.Off))
        with
    { HowToChange = "the cluster has stored its own value since it was created; change it with 'torc database'" };
    public static readonly Setting<long> HintBytesMax = Size(Requests, "hint-bytes-max", "1gb", "0", "1tb",
        "Maximum size of the hints that this node stores for one replica that is down. Further hints are refused.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> HintLifetimeMinutes = Number(Requests, "hint-lifetime-minutes", 180, 0, 100_000,
        " minutes",
        "Downtime of a replica after which no new hints are stored for it. Existing hints are kept until they are "
        + "delivered.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> RepairBytesPerSecondMax = Size(Requests, "repair-bytes-per-second-max", "64mb",
        "64kb", "64gb",
        "Maximum rate at which this node fetches rows from other nodes, for repairs and for partitions that move to "
        + "it.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> ConflictRetentionHours = Number(StorageGroup, "conflict-retention-hours", 168,
        0, 100_000, " hours",
        "How long this node keeps the keys and values of the writes that were lost in an active-active database. 0 "
        + "empties the list.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> TombstoneAgeMinutes = Number(StorageGroup, "tombstone-age-minutes", 10, 0,
        1_000_000, " minutes; 0: never",
        "The longest time that a partition waits before it collects its tombstones. Large amounts are collected "
        + "within seconds. 0 turns collection off.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<AbsentNodesChoice> TombstoneAbsentNodes = Choice(StorageGroup,
        "tombstone-absent-nodes", AbsentNodesChoice.Auto,
        "Whether tombstones that pile up during an outage are collected without the absent nodes: never (wait), if "
        + "those nodes alone cannot meet any database's write level (skip-if-safe), or whenever a majority of the "
        + "replicas remains (skip). Writes that only the absent nodes have are then dropped. auto is wait in a cluster "
        + "that was created by version 0.2 or earlier and does not evict keys, and otherwise skip-if-safe. Use the "
        + "same value on all nodes.",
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
        "When a write is synced to disk: before the reply (always), within a second (everysec), or when the operating "
        + "system decides (os). In every mode, the write reaches the operating system before the reply.", ("always",
        DurabilityChoice.Always), ("everysec", DurabilityChoice.EverySecond), ("os", DurabilityChoice.OperatingSystem));
    public static readonly Setting<StorageChoice> Storage = Choice(StorageGroup, "storage", StorageChoice.Log,
        "Whether data is stored in log files, or only in memory, where it is lost when the node stops.",
        ("log", StorageChoice.Log), ("memory", StorageChoice.Memory));
    public static readonly Setting<int> Shards = Number(StorageGroup, "shards", 0, 0, ShardsMax,
        "; 0: the value of event-loops, or else one per two CPUs",
        "Number of shards, each with its own lock and log. If the number changes, the node rewrites its logs when it "
        + "starts. With 0, the number can grow but never shrinks.");
    public static readonly Setting<long> SegmentBytes = Size(StorageGroup, "segment-bytes", "64mb", "1mb", "1gb",
        "Size of a log file. A value that is not split into chunks can be at most half this size. It is fixed when the "
        + "data directory is created.")
        with
    { HowToChange = FixedWithDirectory };
    public static readonly Setting<long> ResidentBytesMax = Size(StorageGroup, "resident-bytes-max", "0", "0", "64tb",
        "Memory for records across all shards; less recently used records are read from disk. With storage = memory, "
        + "this is the total capacity, and writes that do not fit are refused with OOM unless maxmemory-policy allows "
        + "eviction. 0 means whatever maxmemory leaves or, if that is not set, half of the memory available to the "
        + "process.");
    public static readonly Setting<int> CompactionLivePercentMax = Number(StorageGroup, "compaction-live-percent-max",
        50, 1, 95, " percent", "Log files are compacted while their share of live data is below this percentage.");
    public static readonly Setting<long> UnflushedBytesMax = Size(StorageGroup, "unflushed-bytes-max", "64mb", "1mb",
        "16gb", "Maximum log bytes per shard that can be waiting for the disk. Further writes wait.");

    public static readonly Setting<string> RequirePass = TextSetting(ClientsGroup, "requirepass", "", "text",
        "Password of the default user on this node, unless ACL rules set that user's passwords. Empty means no "
        + "password.", static text => text.Length <= 512)
        with
    { HadLegacyParsing = true, IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<string> PreviousRequirePass = TextSetting(ClientsGroup, "requirepass-previous", "", "text",
        "Second password that is also accepted while clients switch to a new requirepass.", static text =>
        text.Length <= 512)
        with
    { IsRuntimeMutable = true, IsSecret = true, Printer = MaskSecret };
    public static readonly Setting<int> MaxClients = Number(ClientsGroup, "maxclients", 10_000, 1, 1_000_000, "",
        "Maximum number of client connections; further ones are refused with an error. It is lowered at startup if the "
        + "open file limit is too small.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> Timeout = Number(ClientsGroup, "timeout", 0, 0, 31_536_000,
        " seconds; 0: never", "Idle time after which a client connection is closed.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> KeepAliveSeconds = Number(ClientsGroup, "tcp-keepalive", 300, 0, 32_767,
        " seconds; 0: off",
        "Idle time after which TCP keepalive probes are sent to a client. A client that answers none is disconnected "
        + "after twice this time. A change applies to new connections.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<OutputLimits> OutputBufferLimit = Limits(ClientsGroup, "client-output-buffer-limit",
        "256mb",
        "Maximum size of the pending replies of a client that has stopped reading; beyond it, the connection is "
        + "closed. A client that reads slowly is throttled instead. As in Redis, a subscriber is disconnected when 32 "
        + "MiB of messages are pending, or 8 MiB for a minute. To change that, use the class syntax of redis.conf.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> OutputStallSeconds = Number(ClientsGroup, "client-output-stall-seconds", 60, 1,
        86_400, " seconds", "Time after which a client that reads none of its pending replies is disconnected.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> PipelinedCommandsMax = Number(ClientsGroup, "pipelined-commands-max", 8_192, 0,
        int.MaxValue, "; 0: no limit",
        "Maximum number of commands in progress that the node's pipelining connections share. The node lowers it to "
        + "as little as an eighth while commands are slow. Further commands wait in their sockets.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> TrackedKeysMax = Number(ClientsGroup, "tracking-table-max-keys", 1_000_000, 0,
        int.MaxValue, "; 0: no limit",
        "Maximum number of keys that the node tracks for CLIENT TRACKING. Beyond it, the node invalidates some keys "
        + "even though they have not changed.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<long> QueryBufferLimit = Size(ClientsGroup, "client-query-buffer-limit", "1gb",
        "1mb", "4gb",
        "Maximum total size of one command's arguments; larger commands are refused. If you lower proto-max-bulk-len, "
        + "the default becomes twice that, but at least 64mb. Values above 1gb count as 1gb.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<long> BulkLengthMax = SizeOrNone(ClientsGroup, "proto-max-bulk-len", "1kb", "512mb",
        "Maximum size of one argument; commands with a larger one are refused. 0 means 512 MiB. Only SET and its "
        + "variants accept more than half of --segment-bytes.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> ScriptTimeMaxMs = Number(
        ScriptsGroup, "script-time-max-ms", 5_000, 1, HourMs, " ms",
        "CPU time that one run of a script or function may use before it is aborted. "
            + "Waiting for other nodes or for a busy machine does not count.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<long> ScriptMemoryMax = Size(
        ScriptsGroup, "script-memory-max", "64mb", "1mb", "1gb",
        "Memory that one run of a script or function may hold before it is aborted.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<int> BusyReplyThreshold = Number(
        ScriptsGroup, "busy-reply-threshold", 0, 0, int.MaxValue, " ms; 0: never",
        "When a script has run for this long, the node answers BUSY to other commands until the script ends, as Redis "
            + "does. With 0, only commands on the script's keys wait for it.")
        with
    { IsRuntimeMutable = true, Aliases = ["lua-time-limit"] };

    public static readonly Setting<CpuPolicyChoice> ProcessorPolicy = Choice(Operation, "cpu-scheduling-policy",
        CpuPolicyChoice.Batch,
        "Linux scheduling policy. With batch (SCHED_BATCH), a new request does not preempt another program, so the "
        + "node handles more requests at once and needs less CPU time. normal gives lower latency when other programs "
        + "keep every CPU busy. If the process was started with a policy other than SCHED_OTHER, it keeps that policy.",
        ("batch", CpuPolicyChoice.Batch), ("normal", CpuPolicyChoice.Normal))
        with
    { OldName = "processor-policy" };
    public static readonly Setting<LineLevel> LogLevel = Choice(Operation, "log-level", LineLevel.Info,
        "Minimum severity of the messages that are logged to standard error.", ("debug", LineLevel.Debug),
        ("info", LineLevel.Info), ("warning", LineLevel.Warning), ("error", LineLevel.Error))
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<KeyEventKinds> KeyEvents = EventFlags(Operation, "notify-keyspace-events",
        "Keyspace notifications to publish, in Redis's letters. K and E select the channels __keyspace@0__ and "
        + "__keyevent@0__. The events are g generic, $ strings, l lists, s sets, h hashes, z sorted sets, a arrays, "
        + "x expired keys, A all of these, n new keys, m key misses, o overwritten keys and c changed types. Setting "
        + "it on one node applies it to all. Empty disables notifications.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SlowLogSlowerThan = Number(Operation, "slowlog-log-slower-than", 10_000, -1,
        int.MaxValue, " microseconds; -1: none",
        "Commands that take at least this long from arrival to reply are recorded for SLOWLOG GET, with passwords "
        + "removed.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> SlowLogMaxLength = Number(Operation, "slowlog-max-len", 128, 0, 100_000, "",
        "Maximum number of entries in the slow log. The oldest entry is dropped first.")
        with
    { IsRuntimeMutable = true };
    public static readonly Setting<int> LatencyMonitorThreshold = Number(Operation, "latency-monitor-threshold", 0, 0,
        HourMs, " ms; 0: off",
        "Events that take at least this long are recorded for LATENCY LATEST and LATENCY HISTORY: commands, log "
        + "writes, log syncs and the removal of expired keys.")
        with
    { IsRuntimeMutable = true };

    public static readonly Setting<DebugAccess> EnableDebugCommand = Choice(Operation, "enable-debug-command",
        DebugAccess.No,
        "Who can run DEBUG, which the test suites of client libraries use: nobody, clients on this machine, or all "
        + "clients.", ("no", DebugAccess.No), ("local", DebugAccess.Local), ("yes", DebugAccess.Yes));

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
