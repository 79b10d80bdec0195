using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Clients.Transactions;

public sealed class TransactionMemoryTests
{
    private const string OverLimit = "-ERR the values of these keys are over the limit of 2000000 bytes";

    private static readonly string Value = new('v', 100_000);
    private static readonly string[] Keys = [.. Enumerable.Range(0, 200).Select(static key => $"k{key}")];

    [Theory]
    [InlineData(1, "MGET")]
    [InlineData(3, "MGET")]
    [InlineData(3, "DEL")]
    public void A_command_whose_values_do_not_fit_is_refused_and_changes_nothing(int nodes, string command)
    {
        LoopCluster cluster = Filled(nodes);

        cluster.Ask(0, [command, .. Keys]).ShouldStartWith(OverLimit);

        cluster.Ask(0, "DBSIZE").ShouldBe(":200");
        cluster.Ask(0, ["MGET", .. Keys[..15]]).Split(Value).Length.ShouldBe(16);
        cluster.Ask(0, ["DEL", .. Keys[..15]]).ShouldBe(":15");
    }

    [Fact]
    public void Such_a_command_stops_fetching_values_at_the_limit()
    {
        LoopCluster cluster = Filled(6);
        long sent = cluster.BytesSent;

        cluster.Ask(0, ["MGET", .. Keys]).ShouldStartWith(OverLimit);

        (cluster.BytesSent - sent).ShouldBeLessThan(8_000_000, "the values have 20 MB");
    }

    private static LoopCluster Filled(int nodes)
    {
        var cluster = new LoopCluster(nodes, partitions: 64, shards: 1);
        foreach (string key in Keys)
            cluster.Ask(0, "SET", key, Value).ShouldBe("+OK");
        cluster[0].Node.TransactionBytesMax = 2_000_000;
        return cluster;
    }
}
