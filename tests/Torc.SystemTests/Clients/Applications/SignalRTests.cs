using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using StackExchange.Redis;
using Torc.SystemTests.Harness;
using Torc.SystemTests.Processes;

namespace Torc.SystemTests.Clients.Applications;

/// <summary>Two instances of a SignalR application reach each other's clients over three nodes.</summary>
[Trait(Nightly.Trait, Nightly.Frameworks)]
public sealed class SignalRTests
{
    private const int Messages = 200;

    [SystemFact]
    public async Task Messages_reach_the_clients_of_the_other_instance_in_order_also_after_a_node_died()
    {
        using TorcCluster cluster = TorcCluster.Start(3);
        using ConnectionMultiplexer one = Connections.Open(cluster), other = Connections.Open(cluster);
        await using WebApplication first = await Start(one), second = await Start(other);
        await using HubConnection speaker = await Connect(first), listener = await Connect(second);
        var received = new ConcurrentQueue<int>();
        listener.On<int>("number", received.Enqueue);

        // The first instance adds a client of the second instance to a group.
        await speaker.InvokeAsync("Invite", listener.ConnectionId);
        await Send(speaker, from: 0);
        Wait.Until("all messages", () => received.Count >= Messages);
        received.ShouldBe(Enumerable.Range(0, Messages));

        Connections.KillNodeOf(one, cluster);
        // Messages are lost until both instances have subscribed again, as with Redis.
        Wait.Until("a message after the node died", () =>
        {
            received.Clear();
            return TrySend(speaker, -1) && received.Contains(-1);
        });
        await Send(speaker, from: Messages);
        Wait.Until("all messages of the second round", () => received.Contains(2 * Messages - 1));
        received.Where(static number => number >= 0).ShouldBe(Enumerable.Range(Messages, Messages));
    }

    /// <summary>Sends a message. Returns false if the instance could not publish it.</summary>
    private static bool TrySend(HubConnection speaker, int number)
    {
        try
        {
            speaker.InvokeAsync("Say", number).GetAwaiter().GetResult();
            return true;
        }
        catch (HubException)
        {
            return false;
        }
    }

    private static async Task Send(HubConnection speaker, int from)
    {
        for (int number = from; number < from + Messages; number++)
            await speaker.InvokeAsync("Say", number);
    }

    private static async Task<HubConnection> Connect(WebApplication application)
    {
        HubConnection connection = new HubConnectionBuilder().WithUrl(application.Urls.Single() + "/room").Build();
        await connection.StartAsync();
        return connection;
    }

    private static async Task<WebApplication> Start(ConnectionMultiplexer connection)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        builder.Services.AddSignalR().AddStackExchangeRedis(options => options.ConnectionFactory = _ => Task.FromResult<IConnectionMultiplexer>(connection));
        WebApplication application = builder.Build();
        application.MapHub<Room>("/room");
        await application.StartAsync();
        return application;
    }

    private sealed class Room : Hub
    {
        public Task Invite(string connection) => Groups.AddToGroupAsync(connection, "guests");

        public Task Say(int number) => Clients.Group("guests").SendAsync("number", number);
    }
}
