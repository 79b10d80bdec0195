namespace Torc.Tests.Node.Clients.Transactions;

public sealed class ScriptReplayTests
{
    /// <summary>
    /// The script reads the key u without declaring it, so Torc fetches that key and runs the script again. TIME has
    /// changed by then, so the second run calls a different command, and must not get the first run's saved reply.
    /// </summary>
    [Theory]
    [InlineData("'KEYS', 'u*'", "'KEYS', 'k*'", "*1 $1 k")]
    [InlineData("'DBSIZE'", "'KEYS', 'k*'", "*1 $1 k")]
    [InlineData("'DBSIZE'", "'FLUSHDB'", "+OK")]
    public void A_second_run_gets_the_reply_to_its_own_command(string first, string second, string reply)
    {
        var cluster = new LoopCluster(3, shards: 1);
        cluster[0].CallPipelined("SET k 1", "SET u 1");
        string micros = cluster[0].Call("TIME").Split(' ')[^1];
        string script = $"if redis.call('TIME')[2] == ARGV[1] then redis.call({first}) return redis.call('GET', 'u') "
            + $"end return redis.call({second})";

        cluster[0].Send("EVAL", script, "0", micros).ShouldBeEmpty();
        cluster.WallMs++;
        cluster.Elapse(300);

        cluster[0].TakeOutput().ShouldBe(reply);
    }
}
