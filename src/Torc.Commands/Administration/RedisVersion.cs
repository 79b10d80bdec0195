using Torc.Commands.Sentinel;
using Torc.Node.Clients.Sessions;

namespace Torc.Commands.Administration;

/// <summary>The Redis version that Torc reports. Clients use it to choose commands and to parse replies.</summary>
internal static class RedisVersion
{
    /// <summary>The Redis whose commands, options and replies Torc follows.</summary>
    public const string Text = "7.2.0";

    /// <summary>
    /// INFO's redis_mode and HELLO's mode. "standalone" on the port for all clients, although CLUSTER answers there: clients that read "cluster" (StackExchange.Redis)
    /// forbid SELECT and commands across slots, both of which work. Cluster clients that begin there go by CLUSTER SLOTS, SHARDS and NODES, and by
    /// cluster_enabled:1, which redis-py's RedisCluster insists on before 5.1 (see the setting info-cluster-enabled).
    /// </summary>
    public static string ModeOf(Session session) =>
        session.IsClusterClient ? "cluster" : SentinelClient.Of(session) is not null ? "sentinel" : "standalone";
}
