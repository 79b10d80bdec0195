using Torc.Tests.Commands;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>A client that pipelines WATCH, MULTI and EXEC does not see a refused WATCH before EXEC runs.</summary>
public sealed class RefusedWatchTests
{
    private const string Aborted = "+OK +QUEUED -EXECABORT Transaction discarded because an earlier WATCH failed";
    private const string Committed = "+OK +QUEUED *1 +OK";

    [Fact]
    public void Watch_refuses_more_keys_than_a_transaction_can_use()
    {
        var cluster = new LoopCluster(1);
        cluster[0].Call("WATCH", "first", "first").ShouldBe("+OK");

        cluster.Ask(0, ["WATCH", .. Enumerable.Range(0, 99_999).Select(static key => $"{key}")])
            .ShouldStartWith("-ERR WATCH would make this connection watch 100000 keys, and the limit is 99999");

        Transact(cluster).ShouldStartWith(Aborted);
        cluster[0].Call("EXISTS", "x").ShouldBe(":0");
        Transact(cluster).ShouldBe(Committed);
    }

    [Fact]
    public void A_transaction_can_watch_all_but_one_of_the_keys_that_it_may_use()
    {
        var cluster = new LoopCluster(1, shards: 1);

        cluster.Ask(0, ["WATCH", .. Enumerable.Range(0, 99_999).Select(static key => $"{key}")]).ShouldBe("+OK");

        Transact(cluster).ShouldBe(Committed);
    }

    [Fact]
    public void Exec_is_aborted_after_a_watch_that_found_no_quorum()
    {
        var cluster = new LoopCluster(3);
        cluster.Kill(1);
        cluster.Kill(2);
        cluster.Ask(0, "WATCH", "k").ShouldStartWith("-UNAVAILABLE");
        cluster.RestartLinks(1);
        cluster.RestartLinks(2);
        cluster.Elapse(1_000);
        cluster.Ask(0, "WATCH", "other").ShouldBe("+OK");

        Transact(cluster).ShouldStartWith(Aborted);
    }

    [Theory]
    [InlineData("PING", Aborted)]
    [InlineData("UNWATCH", Committed)]
    [InlineData("MULTI|DISCARD", Committed)]
    public void A_watch_without_permission_aborts_exec_until_the_keys_are_unwatched(string between, string expected)
    {
        var cluster = new LoopCluster(1, nodeHost: new ScriptedHost(password: "pw"));
        cluster[0].Call("WATCH", "k").ShouldStartWith("-NOAUTH");
        cluster[0].Call("AUTH", "pw").ShouldBe("+OK");
        cluster[0].CallPipelined(between.Split('|'));

        Transact(cluster).ShouldStartWith(expected);
    }

    private static string Transact(LoopCluster cluster) => cluster[0].CallPipelined("MULTI", "SET x 1", "EXEC");
}
