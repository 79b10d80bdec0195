using Torc.Commands.Sentinel;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Protocols.Resp;

namespace Torc.Commands.Administration;

/// <summary>The Redis version and mode that Torc reports. Clients use them to choose commands.</summary>
internal static class RedisVersion
{
    /// <summary>
    /// Returns the version that the redis-version setting names. By default it follows the cluster level, so that
    /// during a rolling upgrade all nodes report the same version, and no client chooses a command that the level
    /// refuses. A node that has never had a cluster map assumes a new cluster.
    /// </summary>
    public static RedisRelease Of(TorcNode node) => node.Options.Commands.ReportedRelease
        ?? ((node.View.Map ?? node.Identity.Map)?.Level < ClusterLevel.Redis8Types
            ? RedisRelease.Redis7
            : RedisRelease.Redis8);

    /// <summary>Whether the connection's port admits to being part of a Redis Cluster.</summary>
    public static bool IsClusterEnabled(Session session) =>
        session.IsClusterClient || (session.Node.Options.ReportsClusterEnabled && !ReplicaRole.AppliesTo(session));

    /// <summary>
    /// Returns INFO's redis_mode and HELLO's mode. The main port reports "standalone" although it supports CLUSTER,
    /// because clients that see "cluster" (StackExchange.Redis) forbid SELECT and cross-slot commands, both of which
    /// work. Cluster clients that connect to the main port rely instead on CLUSTER SLOTS, SHARDS and NODES, and on
    /// cluster_enabled:1, which redis-py's RedisCluster requires before 5.1 (see the info-cluster-enabled setting).
    /// </summary>
    public static string ModeOf(Session session) =>
        session.IsClusterClient ? "cluster" : SentinelClient.Of(session) is not null ? "sentinel" : "standalone";
}
