using System.Globalization;
using System.Text;
using Torc.Commands.Backups;
using Torc.Commands.Search.Indexes;
using Torc.Commands.Sentinel;
using Torc.Node;
using Torc.Node.Clients.ClusterMode;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Control;
using Torc.Node.Replication.Paging;
using Torc.Node.Replication.Shards;

namespace Torc.Commands.Administration;

/// <summary>A section of INFO. Clients request it by its name, and the reply shows its title.</summary>
internal sealed record InfoSection(string Name, string Title, Action<Session, StringBuilder> Write);

/// <summary>
/// Writes the sections of INFO. A field has its Redis name if it has the same meaning, so that existing tools find it.
/// Torc's own fields start with <c>torc_</c>. Fields without a meaningful value are omitted.
/// </summary>
internal static class InfoSections
{
    public const string KeySizesName = "keysizes";

    public static readonly IReadOnlyList<InfoSection> All =
    [
        new("server", "Server", Server),
        new("tls", "TLS", InfoTls.Write),
        new("clients", "Clients", Clients),
        new("memory", "Memory", Memory),
        new("persistence", "Persistence", Persistence),
        new("stats", "Stats", InfoCounts.Statistics),
        new("replication", "Replication", Replication),
        new("repair", "Repair", Repair),
        new("search", "Search", Search),
        new("cpu", "CPU", Cpu),
        new("modules", "Modules", Modules.WriteInfo),
        new("commandstats", "Commandstats", InfoCounts.Commands),
        new("errorstats", "Errorstats", InfoCounts.Errors),
        new("latencystats", "Latencystats", InfoCounts.Latencies),
        new("writestats", "Writestats", Writes),
        new("limits", "Limits", InfoCounts.Limits),
        new("cluster", "Cluster", Cluster),
        new("keyspace", "Keyspace", static (_, _) => { }),
        new(KeySizesName, "Keysizes", static (_, _) => { }),
    ];

    public static bool IsDefault(string section) =>
        section is not ("tls" or "commandstats" or "latencystats" or "writestats" or "limits" or KeySizesName);

    private static void Server(Session session, StringBuilder text)
    {
        ProcessDescription process = session.Host.Process;
        Line(text, "redis_version", RedisVersion.Of(session.Node).Text);
        Line(text, "redis_mode", RedisVersion.ModeOf(session));
        Line(text, "torc_version", process.Version);
        Line(text, "os", process.OperatingSystem);
        Line(text, "arch_bits", "64");
        Line(text, "process_id", process.ProcessId);
        Line(text, "run_id", NodeNames.RunId(session.Node));
        Line(text, "tcp_port", session.IsClusterClient ? session.Node.Identity.ClusterPort : process.Port);
        Line(text, "uptime_in_seconds", process.UptimeSeconds);
        Line(text, "uptime_in_days", process.UptimeSeconds / 86_400);
        Line(text, "server_time_usec", session.Now.WallMs * Instant.MicrosPerMs);
        Line(text, "executable", process.Executable);
        Line(text, "config_file", process.ConfigFile);
        if (session.Node.Options.AvailabilityZone is { Length: > 0 } zone)
            Line(text, "availability_zone", zone);
        Line(text, "torc_cores", process.Cores);
    }

    private static void Clients(Session session, StringBuilder text)
    {
        TrafficDescription traffic = session.Host.Traffic;
        Line(text, "connected_clients", traffic.ConnectedClients);
        Line(text, "maxclients", traffic.ClientsMax);
        Line(text, "cluster_connections", traffic.PeerConnections);
        Line(text, "client_recent_max_input_buffer", session.Host.Clients.Select(static client => client.QueryBytes).DefaultIfEmpty().Max());
        Line(text, "client_recent_max_output_buffer", session.Host.Clients.Select(static client => client.OutputBytes).DefaultIfEmpty().Max());
        Line(text, "blocked_clients", session.Host.Clients.Count(static client => client.IsBlocked));
        Line(text, "tracking_clients", session.Node.Broker.TrackingStatistics.Clients);
        Line(text, "clients_in_timeout_table", 0);
        IReadOnlyList<ClientDescription> clients = session.Host.Clients;
        Line(text, "pubsub_clients", clients.Count(static client => client.IsSubscriber));
        Line(text, "watching_clients", clients.Count(static client => client.WatchedKeyCount > 0));
        Line(text, "total_blocking_keys", CountAwaitedKeys(clients));
        Line(text, "total_blocking_keys_on_nokey",
            CountAwaitedKeys(clients.Where(static client => client.LastCommand == "xreadgroup")));
        long pausedMs = session.Node.Pause.RemainingMs(session.Now);
        Line(text, "paused_reason", pausedMs == 0 ? "none" : "client_pause");
        Line(text, "paused_actions", pausedMs == 0 ? "none" : session.Node.Pause.IsWritesOnly ? "write" : "all");
        Line(text, "paused_timeout_milliseconds", pausedMs);
    }

    private static int CountAwaitedKeys(IEnumerable<ClientDescription> clients) =>
        clients.GroupBy(static client => client.Keyspace).Sum(static database =>
            database.SelectMany(static client => client.AwaitedKeys).Distinct(BytesComparer.Instance).Count());

    private static void Memory(Session session, StringBuilder text)
    {
        ProcessDescription process = session.Host.Process;
        StorageDescription storage = session.Host.Storage;
        NodeOptions options = session.Node.Options;
        (long used, long peak, long dataset) = MemoryUse.Of(session.Node, process, storage);
        Size(text, "used_memory", used);
        Size(text, "used_memory_rss", process.ResidentBytes);
        Size(text, "used_memory_peak", peak);
        Line(text, "used_memory_peak_perc", Percent(used, peak));
        Line(text, "used_memory_overhead", Math.Max(0, used - dataset));
        Line(text, "used_memory_startup", process.UsedBytesAtStart);
        Line(text, "used_memory_dataset", dataset);
        Line(text, "used_memory_dataset_perc", Percent(dataset, Math.Max(used - process.UsedBytesAtStart, dataset)));
        Line(text, "allocator_allocated", MemoryUse.Allocated(process, storage));
        Size(text, "total_system_memory", process.MachineBytes);
        Size(text, "used_memory_lua", 0);
        Line(text, "used_memory_scripts", 0);
        Line(text, "number_of_cached_scripts", session.Node.Scripts.Count);
        Line(text, "number_of_functions", session.Node.Scripts.Functions.FunctionCount);
        Line(text, "number_of_libraries", session.Node.Scripts.Functions.Libraries.Count);
        Size(text, "maxmemory", options.MaxMemoryBytes > 0 ? options.MaxMemoryBytes : storage.MemoryBytesMax);
        Line(text, "maxmemory_policy", options.Eviction.Name);
        Line(text, "mem_fragmentation_ratio", Decimal(used == 0 ? 0 : (double)process.ResidentBytes / used, "F2"));
        Line(text, "mem_fragmentation_bytes", process.ResidentBytes - used);
        Line(text, "mem_clients_normal", session.Host.Clients.Sum(static client => client.MemoryBytes + client.OutputBytes));
        Line(text, "mem_clients_slaves", 0);
        Line(text, "mem_replication_backlog", 0);
        Line(text, "active_defrag_running", 0);
        Line(text, "lazyfree_pending_objects", 0);
        Line(text, "lazyfreed_objects", session.Node.KeyStats.Flushed);
        Line(text, "torc_managed_bytes", process.ManagedBytes);
        Line(text, "torc_directory_bytes", storage.DirectoryBytes); // the in-memory index of the keys
        Line(text, "torc_resident_bytes", storage.ResidentBytes);
        Paging(text, storage.Paging);
    }

    private static void Paging(StringBuilder text, PagingFigures paging)
    {
        Line(text, "torc_paged_bytes", paging.StoredBytes);
        Line(text, "torc_page_cache_bytes", paging.CacheBytes);
        Line(text, "torc_page_cache_hits", paging.CacheHits);
        Line(text, "torc_page_cache_misses", paging.CacheMisses);
        Line(text, "torc_page_cache_hit_perc", Percent(paging.CacheHits, paging.CacheHits + paging.CacheMisses));
        Line(text, "torc_page_faults", paging.Faults);
        Line(text, "torc_paged_written_bytes", paging.WrittenBytes);
        Line(text, "torc_paged_edited_bytes", paging.EditedBytes);
        double amplification = paging.EditedBytes == 0 ? 0 : (double)paging.WrittenBytes / paging.EditedBytes;
        Line(text, "torc_paged_write_amplification", Decimal(amplification, "F2"));
    }

    private static void Search(Session session, StringBuilder text)
    {
        NodeIndexes indexes = session.Node.Indexes;
        SearchIndexStats figures = indexes.Stats;
        Line(text, "search_number_of_indexes", indexes.Count);
        Size(text, "search_used_memory_indexes", figures.Bytes);
        Line(text, "search_global_total_user", indexes.Cursors.Count);
        Line(text, "torc_index_documents", figures.Documents);
        Line(text, "torc_index_partitions_unbuilt", figures.Unbuilt);
        Line(text, "torc_index_parts_given_up", figures.Unloaded);
        Line(text, "torc_cursor_bytes", indexes.Cursors.Bytes);
    }

    private static void Persistence(Session session, StringBuilder text)
    {
        StorageDescription storage = session.Host.Storage;
        // Clients that wait for "loading:0" before they send commands (ioredis) wait until the cluster is formed.
        Line(text, "loading", session.View.IsFormed ? 0 : 1);
        Line(text, "async_loading", 0);
        SaveStatus saves = session.Host.Saves?.Status ?? default; // backups take the place of RDB snapshots
        Line(text, "rdb_changes_since_last_save", session.Node.ChangesSinceStart);
        Line(text, "rdb_bgsave_in_progress", saves.IsRunning ? 1 : 0);
        Line(text, "rdb_last_save_time", SaveCommands.LastSaveSeconds(session.Host));
        Line(text, "rdb_last_bgsave_status", saves.HasFailed ? "err" : "ok");
        Line(text, "rdb_last_bgsave_time_sec", -1);
        Line(text, "rdb_current_bgsave_time_sec", -1);
        Line(text, "rdb_saves", saves.Saves);
        Line(text, "aof_enabled", storage.Mode == "log" ? 1 : 0);
        Line(text, "aof_rewrite_in_progress", 0);
        Line(text, "aof_rewrite_scheduled", 0);
        Line(text, "aof_last_rewrite_time_sec", -1);
        Line(text, "aof_current_rewrite_time_sec", -1);
        Line(text, "aof_last_bgrewrite_status", "ok");
        Line(text, "aof_buffer_length", storage.UnflushedBytes);
        Line(text, "aof_last_write_status", storage.DiskFull ? "err" : "ok");
        Line(text, "aof_current_size", storage.DiskBytes);
        Line(text, "torc_storage", storage.Mode);
        Line(text, "torc_durability", storage.Durability);
        Line(text, "torc_segments", storage.Segments);
        Line(text, "torc_records", storage.Records);
        Line(text, "torc_live_keys_here", storage.LiveKeys);
        Line(text, "torc_syncs", storage.Syncs);
        Line(text, "torc_compacted_bytes", storage.CompactedBytes);
        Line(text, "torc_compaction_backlog_bytes", storage.CompactionBacklogBytes);
        Line(text, "torc_damages", storage.DamagesFound);
        Line(text, "torc_hint_bytes", storage.HintBytes);
        Line(text, "torc_tombstones", storage.Tombstones);
        Line(text, "torc_tombstones_collected", storage.TombstonesCollected);
        foreach ((string name, string value) in storage.Encryption)
            Line(text, name, value);
    }

    /// <summary>
    /// Reports a master without replicas, because every node accepts writes. Torc replicates partitions, not nodes.
    /// </summary>
    private static void Replication(Session session, StringBuilder text)
    {
        bool isReplica = ReplicaRole.AppliesTo(session);
        Line(text, "role", isReplica ? "slave" : "master");
        if (isReplica)
        {
            (string host, int port) = ReplicaRole.MasterOf(session);
            Line(text, "master_host", host);
            Line(text, "master_port", port);
            Line(text, "master_link_status", "up");
            Line(text, "master_sync_in_progress", 0);
        }
        Line(text, "connected_slaves", 0);
        Line(text, "master_failover_state", "no-failover");
        Line(text, "master_replid", session.View.Map is { } map ? NodeNames.ReplicationId(map.ClusterId) : NodeNames.None);
        Line(text, "master_replid2", NodeNames.None);
        Line(text, "master_repl_offset", 0);
        Line(text, "second_repl_offset", -1);
        Line(text, "repl_backlog_active", 0);
        Line(text, "repl_backlog_size", 0);
        Line(text, "repl_backlog_first_byte_offset", 0);
        Line(text, "repl_backlog_histlen", 0);
        DataCenters(session, text);
        Line(text, "torc_replication_factor", session.View.Map?.ReplicationFactor ?? 0);
        if (session.View.Map?.WantedReplicas is { IsByDataCenter: true } copies)
            Line(text, "torc_copies", string.Join(',', copies.ByDataCenter.Select(center => $"{center.DataCenter}={center.Replicas}")));
    }

    private static void DataCenters(Session session, StringBuilder text)
    {
        foreach (DataCenterLag lag in session.Host.Storage.RemoteDataCenters)
            Line(text, "torc_dc_" + lag.DataCenter, $"behind_ms={lag.BehindMicros / 1_000},hint_bytes={lag.HintBytes}");
    }

    private static void Repair(Session session, StringBuilder text)
    {
        foreach ((string name, long value) in RepairFigures.Of(session.Node).NamedValues)
            Line(text, "torc_repair_" + name, value);
    }

    /// <summary>
    /// Writes the counters of writes and transactions. A hold reserves a key for a transaction. Transactions on busy
    /// keys are routed to a single shard, in messages called envelopes, and commit there in groups. An envelope is
    /// returned if that shard does not run it, and settled if its outcome must be determined without that shard.
    /// </summary>
    private static void Writes(Session session, StringBuilder text)
    {
        var counts = WriteCounters.Of(session.Node.Shards);
        foreach ((string route, long count) in counts.Routes)
            Line(text, "torc_route_" + route, count);
        foreach ((string kind, int rounds, long count) in counts.Commits)
            Line(text, $"torc_batch_commits_{kind}_rounds_{rounds}", count);
        foreach ((string reason, long count) in counts.Aborts)
            Line(text, "torc_batch_aborts_" + reason, count);
        Line(text, "torc_holds", counts.Holds);
        Line(text, "torc_routed_keys", session.Node.RoutedKeys);
        Line(text, "torc_envelopes_sent", counts.EnvelopesSent);
        Line(text, "torc_envelopes_returned", counts.EnvelopesReturned);
        foreach ((string result, long count) in counts.Settlements)
            Line(text, "torc_envelopes_settled_" + result, count);
        Line(text, "torc_group_transactions", string.Join(',', counts.GroupSizes
            .Where(static bucket => bucket.Count > 0)
            .Select(static bucket => $"{(bucket.SizeMax is { } size ? $"{size}" : "more")}={bucket.Count}")));
    }

    private static void Cpu(Session session, StringBuilder text)
    {
        ProcessDescription process = session.Host.Process;
        Line(text, "used_cpu_sys", Decimal(process.SystemSeconds, "F6"));
        Line(text, "used_cpu_user", Decimal(process.UserSeconds, "F6"));
        Line(text, "used_cpu_sys_children", "0.000000");
        Line(text, "used_cpu_user_children", "0.000000");
    }

    private static void Cluster(Session session, StringBuilder text)
    {
        ClusterView view = session.View;
        Line(text, "cluster_enabled", RedisVersion.IsClusterEnabled(session) ? 1 : 0);
        Line(text, "torc_cluster_id", view.Map is { } map ? map.ClusterId.ToString("x16", CultureInfo.InvariantCulture) : "");
        Line(text, "torc_node", view.Self);
        Line(text, "torc_epoch", (long)(view.Map?.Epoch ?? 0));
        Line(text, "torc_level", view.Map?.Level ?? 0);
        Line(text, "torc_nodes", view.Peers.Length);
        Line(text, "torc_nodes_up", view.Peers.Count(peer => view.IsUp(peer.Node.Id)));
        Line(text, "torc_partitions", view.Map?.PartitionCount ?? 0);
    }

    /// <summary>Writes a size in bytes, and its human-readable form.</summary>
    private static void Size(StringBuilder text, string name, long bytes)
    {
        Line(text, name, bytes);
        Line(text, name + "_human", Decimal(bytes / (1024.0 * 1024.0), "F2") + "M");
    }

    private static string Percent(long part, long total) => Decimal(total == 0 ? 0 : 100.0 * part / total, "F2") + "%";

    internal static string Decimal(double value, string format) => value.ToString(format, CultureInfo.InvariantCulture);

    internal static void Line(StringBuilder text, string name, long value) =>
        text.Append(name).Append(':').Append(value.ToString(CultureInfo.InvariantCulture)).Append("\r\n");

    internal static void Line(StringBuilder text, string name, string value) => text.Append(name).Append(':').Append(value).Append("\r\n");
}
