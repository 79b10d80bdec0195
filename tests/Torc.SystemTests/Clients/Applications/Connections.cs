using System.Net;
using StackExchange.Redis;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>Connections of an application that lists all nodes, as it would list the servers of a replicated Redis.</summary>
internal static class Connections
{
    private const int TimeoutMs = 5_000;

    internal static ConfigurationOptions Options(TorcCluster cluster)
    {
        var options = new ConfigurationOptions
        {
            AbortOnConnectFail = false,
            ConnectTimeout = TimeoutMs,
            SyncTimeout = TimeoutMs,
            AsyncTimeout = TimeoutMs
        };
        foreach (TorcNode node in cluster.Nodes)
            options.EndPoints.Add(IPAddress.Loopback, node.Port);
        return options;
    }

    internal static ConnectionMultiplexer Open(TorcCluster cluster) => ConnectionMultiplexer.Connect(Options(cluster));

    /// <summary>Kills (SIGKILL) the node to which this connection sends its commands.</summary>
    internal static void KillNodeOf(IConnectionMultiplexer connection, TorcCluster cluster)
    {
        var used = (IPEndPoint)connection.GetDatabase().IdentifyEndpoint()!;
        cluster.Nodes.Single(node => node.Port == used.Port).Kill();
    }

    /// <summary>Retries a call until a node answers. The call must be safe to repeat.</summary>
    internal static async Task<T> Retry<T>(Func<Task<T>> call)
    {
        DateTime end = DateTime.UtcNow + Harness.Wait.Timeout;
        while (true)
        {
            try
            {
                return await call();
            }
            catch (Exception error) when (error is RedisException or TimeoutException && DateTime.UtcNow < end)
            {
                await Task.Delay(20);
            }
        }
    }
}
