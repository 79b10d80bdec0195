using Torc.Commands.Sentinel;
using Torc.Node.Clients.Sessions;

namespace Torc.Commands.Administration;

/// <summary>The Redis version that Torc reports. Clients use it to choose commands and to parse replies.</summary>
internal static class RedisVersion
{
    /// <summary>The Redis version whose commands, options and replies Torc follows.</summary>
    public const string Text = "7.2.0";

    /// <summary>
    /// Returns INFO's redis_mode and HELLO's mode. The main port reports "standalone" although it supports CLUSTER,
    /// because clients that see "cluster" (StackExchange.Redis) forbid SELECT and cross-slot commands, both of which
    /// work. Cluster clients that connect to the main port rely instead on CLUSTER SLOTS, SHARDS and NODES, and on
    /// cluster_enabled:1, which redis-py's RedisCluster requires before 5.1 (see the info-cluster-enabled setting).
    /// </summary>
    public static string ModeOf(Session session) =>
        session.IsClusterClient ? "cluster" : SentinelClient.Of(session) is not null ? "sentinel" : "standalone";
}
