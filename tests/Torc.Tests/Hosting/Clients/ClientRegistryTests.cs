using Torc.Hosting.Clients;

namespace Torc.Tests.Hosting.Clients;

public sealed class ClientRegistryTests
{
    [Fact]
    public void Resetting_statistics_clears_the_INFO_counters_but_not_the_metrics()
    {
        var clients = new ClientRegistry();
        for (int client = 0; client < 3; client++)
            clients.NextId();
        clients.CountRejected();
        (clients.TrafficSinceReset.Received, clients.TrafficSinceReset.Rejected).ShouldBe((3, 1));

        clients.ResetStatistics();
        clients.NextId();

        (clients.TrafficSinceReset.Received, clients.TrafficSinceReset.Rejected).ShouldBe((1, 0));
        (clients.Traffic.Received, clients.Traffic.Rejected).ShouldBe((4, 1));
    }
}
