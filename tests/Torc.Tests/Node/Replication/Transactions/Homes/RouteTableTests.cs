using Torc.Node.Replication.Transactions.Homes;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests the table of routes. A route sends all transactions on a busy key (identified by its hash) to
/// the coordinator of one partition, their home.
/// </summary>
public sealed class RouteTableTests
{
    /// <summary>Each shard has its own clock, so two shards of a node can create routes of the same age.</summary>
    [Theory]
    [InlineData(2, 5)]
    [InlineData(5, 2)]
    public void The_order_of_arrival_does_not_decide_between_routes_of_the_same_age(ushort first, ushort second)
    {
        const ulong DbKeyHash = 7;
        var table = new RouteTable();
        var route = new HomeRoute(new Version(1_000, 1), first, IsBusy: true, IsPinned: false);

        table.Add(DbKeyHash, route, now: default);
        table.Add(DbKeyHash, route with { Partition = second }, now: default);

        table.Find(DbKeyHash).ShouldBe(route with { Partition = 2 });
    }
}
