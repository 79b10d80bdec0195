using Microsoft.AspNetCore.Connections;
using Torc.Commands.Sentinel;
using Torc.Node;
using Torc.Platform.Logging;
using Torc.Platform.Runtime;
using Torc.Platform.Settings;

namespace Torc.Hosting.Clients;

/// <summary>
/// Hosts the node's <see cref="SentinelService"/>. Its connections are accepted, limited and listed like those of any
/// other client.
/// </summary>
internal sealed partial class SentinelPort(
    TorcNode node, SettingValues settings, ClientRegistry clients, RespListener listener, ILogger log)
{
    private readonly RefusalLog _refusals = new();
    private readonly SentinelService _service = new(
        node,
        SentinelSettings.SplitNames(settings.Get(SentinelSettings.MasterName)),
        requiresLogin: settings.Get(SentinelSettings.Auth) == SwitchChoice.On,
        spreadsMasters: settings.Get(SentinelSettings.SpreadMasters) == SwitchChoice.On);

    /// <summary>Serves a connection to <c>sentinel-replica-port</c>.</summary>
    internal static Task ServeAsReplica(ConnectionContext connection, RespListener listener)
    {
        connection.Features.Set(ReplicaRole.Instance);
        return listener.OnConnected(connection, isClusterClient: false);
    }

    /// <summary>
    /// Without a master, the connection is closed unanswered, because that is the only signal that makes every client
    /// try its next Sentinel. Lettuce gives up after a null reply, and redis-py after an error reply.
    /// </summary>
    internal Task Serve(ConnectionContext connection)
    {
        if (!_service.HasMaster)
        {
            if (_refusals.ShouldLog(nameof(NoMaster), HostClock.MonotonicMicros))
                NoMaster(log);
            return Task.CompletedTask;
        }
        connection.Features.Set(_service);
        return listener.OnConnected(connection, isClusterClient: false);
    }

    internal void Tick()
    {
        if (_service.Tick() is not { Count: > 0 } events)
            return;
        foreach (ClientConnection connection in clients.All)
        {
            if (SentinelClient.Of(connection.Session) is { } client)
                connection.WithSession(_ => client.Publish(events));
        }
    }

    [LoggerMessage(320, LogLevel.Warning,
        "the Sentinel port closes new connections, so that clients ask another node: this node is not yet or no "
        + "longer a cluster member, or reaches fewer than half of the nodes in its data center")]
    private static partial void NoMaster(ILogger log);
}
