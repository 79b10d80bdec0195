using System.Globalization;
using System.Text;
using Torc.Node;
using Torc.Node.Clients.Access;
using Torc.Node.Clients.Monitoring;
using Torc.Node.Clients.PubSub;
using Torc.Node.Clients.Sessions;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Commands.Administration;

/// <summary>The INFO sections whose counters accumulate since startup or the last CONFIG RESETSTAT.</summary>
internal static class InfoCounts
{
    /// <summary>Redis counters for features that Torc does not have. They are always reported as 0.</summary>
    private static readonly string[] AlwaysZero =
    [
        "sync_full", "sync_partial_ok", "sync_partial_err", "evicted_clients", "total_eviction_exceeded_time", "current_eviction_exceeded_time",
        "latest_fork_usec", "total_forks", "migrate_cached_sockets", "slave_expires_tracked_keys",
        "active_defrag_hits", "active_defrag_misses", "active_defrag_key_hits", "active_defrag_key_misses",
        "unexpected_error_replies", "dump_payload_sanitizations",
    ];

    private static readonly (string Name, DenialReason Reason)[] Denials =
    [
        ("auth", DenialReason.Auth), ("cmd", DenialReason.Command), ("key", DenialReason.Key),
        ("channel", DenialReason.Channel), ("db", DenialReason.Database),
    ];

    private static readonly double[] Percentiles = [50, 99, 99.9];

    public static void Statistics(Session session, StringBuilder text)
    {
        const double bytesPerKilobyte = 1_024;
        TrafficDescription traffic = session.Host.Traffic;
        KeyCounts keys = session.Node.KeyStats;
        InfoSections.Line(text, "total_connections_received", traffic.ConnectionsReceived);
        InfoSections.Line(text, "total_commands_processed", traffic.CommandsProcessed);
        InfoSections.Line(text, "instantaneous_ops_per_sec", (long)Math.Round(traffic.Rates.Commands));
        InfoSections.Line(text, "total_net_input_bytes", traffic.InputBytes);
        InfoSections.Line(text, "total_net_output_bytes", traffic.OutputBytes);
        InfoSections.Line(text, "total_net_repl_input_bytes", traffic.PeerInputBytes);
        InfoSections.Line(text, "total_net_repl_output_bytes", traffic.PeerOutputBytes);
        InfoSections.Line(text, "instantaneous_input_kbps", InfoSections.Decimal(traffic.Rates.InputBytes / bytesPerKilobyte, "F2"));
        InfoSections.Line(text, "instantaneous_output_kbps", InfoSections.Decimal(traffic.Rates.OutputBytes / bytesPerKilobyte, "F2"));
        InfoSections.Line(text, "instantaneous_input_repl_kbps", InfoSections.Decimal(traffic.Rates.PeerInputBytes / bytesPerKilobyte, "F2"));
        InfoSections.Line(text, "instantaneous_output_repl_kbps", InfoSections.Decimal(traffic.Rates.PeerOutputBytes / bytesPerKilobyte, "F2"));
        InfoSections.Line(text, "rejected_connections", traffic.ConnectionsRejected);
        InfoSections.Line(text, "expired_subkeys", keys.ExpiredFields);
        InfoSections.Line(text, "expired_fields", keys.ExpiredFields); // Valkey's name
        InfoSections.Line(text, "expired_keys", keys.Expired);
        InfoSections.Line(text, "expired_keys_active", keys.ExpiredBySweep);
        InfoSections.Line(text, "torc_expiry_queue_length", session.Node.ExpiryQueueLength);
        InfoSections.Line(text, "torc_expiry_lag_seconds", InfoSections.Decimal(session.Node.ExpiryLagMs / 1e3, "F3"));
        InfoSections.Line(text, "evicted_keys", keys.Evicted);
        InfoSections.Line(text, "torc_conflict_lost_writes", keys.LostWrites);
        InfoSections.Line(text, "torc_local_reads", keys.LocalReads);
        InfoSections.Line(text, "keyspace_hits", keys.Hits);
        InfoSections.Line(text, "keyspace_misses", keys.Misses);
        InfoSections.Line(text, "total_error_replies", session.Node.Metrics.Errors.Total);
        InfoSections.Line(text, "total_reads_processed", traffic.Reads);
        InfoSections.Line(text, "total_writes_processed", traffic.Writes);
        InfoSections.Line(text, "pubsub_channels", session.Node.Broker.CountOf(TopicKind.Channel));
        InfoSections.Line(text, "pubsub_patterns", session.Node.Broker.CountOf(TopicKind.Pattern));
        InfoSections.Line(text, "pubsubshard_channels", session.Node.Broker.CountOf(TopicKind.ShardChannel));
        TrackingCounts tracked = session.Node.Broker.TrackingStatistics;
        InfoSections.Line(text, "tracking_total_keys", tracked.Keys);
        InfoSections.Line(text, "tracking_total_items", tracked.Items);
        InfoSections.Line(text, "tracking_total_prefixes", tracked.Prefixes);
        foreach ((string name, DenialReason reason) in Denials)
            InfoSections.Line(text, "acl_access_denied_" + name, session.Node.Access.Denials.CountOf(reason));
        foreach (string name in AlwaysZero)
            InfoSections.Line(text, name, 0);
    }

    public static void Commands(Session session, StringBuilder text)
    {
        foreach (CommandStatistics command in session.Host.Traffic.Commands)
        {
            double average = command.Calls == 0 ? 0 : (double)command.Microseconds / command.Calls;
            InfoSections.Line(text, "cmdstat_" + command.Name, string.Create(CultureInfo.InvariantCulture,
                $"calls={command.Calls},usec={command.Microseconds},usec_per_call={average:F2},"
                + $"rejected_calls={command.Rejected},failed_calls={command.Failed}"));
        }
    }

    public static void Errors(Session session, StringBuilder text)
    {
        foreach ((string code, long count) in session.Node.Metrics.Errors.ByCode)
            InfoSections.Line(text, "errorstat_" + code, string.Create(CultureInfo.InvariantCulture, $"count={count}"));
    }

    public static void Limits(Session session, StringBuilder text)
    {
        InfoSections.Line(text, "torc_pipelining_clients", session.Node.Pipelines.Connections);
        InfoSections.Line(text, "torc_pipeline_waits", session.Node.Pipelines.Waits);
        foreach ((string name, RateLimits limits, UserUsage usage) in session.Node.Access.RateLimitedUsers.All)
        {
            InfoSections.Line(text, "torc_user_" + name, string.Create(CultureInfo.InvariantCulture,
                $"commands_limit={limits.Commands},bytes_limit={limits.Bytes},"
                + $"commands={usage.Commands},bytes={usage.Bytes},"
                + $"throttled_by_commands={usage.ThrottledByCommands},throttled_by_bytes={usage.ThrottledByBytes}"));
        }
    }

    public static void Latencies(Session session, StringBuilder text)
    {
        foreach (CommandCounter command in session.Node.Metrics.Commands)
        {
            if (command.Calls == 0)
                continue;
            InfoSections.Line(text, "latency_percentiles_usec_" + command.Name, string.Join(',', Percentiles.Select(percentile =>
                string.Create(CultureInfo.InvariantCulture, $"p{percentile}={command.Percentile(percentile / 100):F3}"))));
        }
    }
}
