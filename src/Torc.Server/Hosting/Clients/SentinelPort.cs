using Microsoft.AspNetCore.Connections;
using Torc.Commands.Sentinel;
using Torc.Node;
using Torc.Server.Platform.Settings;

namespace Torc.Server.Hosting.Clients;

/// <summary>
/// Hosts the node's <see cref="SentinelService"/>. Its connections are accepted, limited and listed like those of any
/// other client.
/// </summary>
internal sealed class SentinelPort(TorcNode node, SettingValues settings, ClientRegistry clients, RespListener listener)
{
    private readonly SentinelService _service = new(
        node,
        SentinelSettings.SplitNames(settings.Get(SentinelSettings.MasterName)),
        requiresLogin: settings.Get(SentinelSettings.Auth) == SwitchChoice.On);

    internal Task Serve(ConnectionContext connection)
    {
        connection.Features.Set(_service);
        return listener.OnConnected(connection, isOfCluster: false);
    }

    internal void Tick()
    {
        if (_service.Tick() is not { Count: > 0 } events)
            return;
        foreach (ClientConnection connection in clients.All)
        {
            if (SentinelClient.Of(connection.Session) is { } client)
                connection.Act(_ => client.Publish(events));
        }
    }
}
