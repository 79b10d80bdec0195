namespace Torc.Tests.Node.Replication.Chunks;

public sealed class SizeLimitTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void A_list_at_the_size_limit_accepts_commands_that_add_only_metadata(int nodes)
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

        cluster.Ask(0, "EXPIRE", "l", "1000").ShouldBe(":1");
        cluster.Ask(0, "TORC.REQUEST", "id", "RPOP", "l").ShouldEndWith("x");
        cluster.Ask(nodes - 1, "PERSIST", "l").ShouldBe(":1");
    }
}
