namespace Torc.Tests.Node.Replication.Chunks;

public sealed class SizeLimitTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_list_at_the_size_limit_accepts_commands_that_add_only_metadata(int nodes)
    {
        LoopCluster cluster = WithFullList(nodes);

        cluster.Ask(0, "EXPIRE", "l", "1000").ShouldBe(":1");
        cluster.Ask(0, "TORC.REQUEST", "id", "RPOP", "l").ShouldEndWith("x");
        cluster.Ask(nodes - 1, "PERSIST", "l").ShouldBe(":1");
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void An_element_that_does_not_fit_into_a_list_stays_at_its_source(int nodes)
    {
        LoopCluster cluster = WithFullList(nodes);
        string element = new('y', 1_000);
        cluster.Ask(0, "RPUSH", "source", element).ShouldBe(":1");

        cluster.Ask(0, "LMOVE", "source", "l", "LEFT", "RIGHT").ShouldStartWith("-ERR the value is too large");
        cluster.Ask(0, "LLEN", "source").ShouldBe(":1");

        cluster[0].CallPipelined("MULTI", "LPOP source", $"RPUSH l {element}");
        cluster.Ask(0, "EXEC").ShouldStartWith("-ERR the value is too large");
        cluster.Ask(0, "LLEN", "source").ShouldBe(":1");
    }

    private static LoopCluster WithFullList(int nodes)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes);
        for (int bytes = ChunkedCluster.RecordBytes / 4; bytes > 0; bytes /= 2)
        {
            string reply;
            do
                reply = cluster.Ask(0, "RPUSH", "l", new string('x', bytes));
            while (reply.StartsWith(':'));
            reply.ShouldStartWith("-ERR the value is too large");
        }
        return cluster;
    }
}
