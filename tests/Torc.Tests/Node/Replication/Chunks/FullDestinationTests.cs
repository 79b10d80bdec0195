namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>Tests moving an element into a collection that has reached its size limit.</summary>
public sealed class FullDestinationTests
{
    private const string TooLarge = "-ERR the value is too large";
    private const int ElementBytes = 8_000, ElementsMax = 1_000;

    private static readonly string Element = ChunkedCluster.Text(ElementBytes);

    [Theory]
    [InlineData(1, "LMOVE source full LEFT RIGHT")]
    [InlineData(1, "BRPOPLPUSH source full 0")]
    [InlineData(3, "RPOPLPUSH source full")]
    public void A_list_keeps_the_element_that_could_not_be_moved(int nodes, string move)
    {
        LoopCluster cluster = WithFull(nodes, "RPUSH");
        cluster.Ask(0, "RPUSH", "source", $"first{Element}", $"last{Element}").ShouldBe(":2");
        string before = cluster.Ask(0, "LRANGE", "source", "0", "-1");

        cluster.Ask(0, move.Split(' ')).ShouldStartWith(TooLarge);

        cluster.Ask(0, "LRANGE", "source", "0", "-1").ShouldBe(before);
    }

    [Fact]
    public void A_set_keeps_its_only_member_and_its_expiry_time()
    {
        LoopCluster cluster = WithFull(1, "SADD");
        cluster.Ask(0, "SADD", "source", $"moved{Element}").ShouldBe(":1");
        cluster.Ask(0, "PEXPIREAT", "source", "1900000000000").ShouldBe(":1");

        cluster.Ask(0, "SMOVE", "source", "full", $"moved{Element}").ShouldStartWith(TooLarge);

        cluster.Ask(0, "SISMEMBER", "source", $"moved{Element}").ShouldBe(":1");
        cluster.Ask(0, "PEXPIRETIME", "source").ShouldBe(":1900000000000");
    }

    private static LoopCluster WithFull(int nodes, string add)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes);
        Enumerable.Range(0, ElementsMax)
            .Select(number => cluster.Ask(0, add, "full", $"{number}{Element}"))
            .First(static reply => !reply.StartsWith(':'))
            .ShouldStartWith(TooLarge);
        return cluster;
    }
}
