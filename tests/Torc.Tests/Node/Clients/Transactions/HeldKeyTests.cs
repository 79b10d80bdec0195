using Torc.Core.Replication;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>On a single node, a transaction meets a key that another transaction holds.</summary>
public sealed class HeldKeyTests
{
    private readonly LoopCluster _cluster = new(1, shards: 1);

    /// <summary>Each hold in the queue would force the next transaction to take a hold as well.</summary>
    [Theory]
    [InlineData("LMOVE a b LEFT LEFT", "$1 x")]
    [InlineData("BLMOVE a b LEFT LEFT 0", "$1 x")]
    [InlineData("MULTI|LPOP a|EXEC", "+OK +QUEUED *1 $1 x")]
    public void It_waits_for_the_release_without_queuing_for_a_hold(string commands, string replies)
    {
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        ulong gateKey = RunLockCommand(LockCommands.Lock);

        string output = _cluster[0].CallTogether(commands.Split('|'));

        output.ShouldNotContain("x");
        _cluster[0].Node.Shards[0].Gate.WaitersOf(gateKey).ShouldHaveSingleItem()
            .Request.Kind.ShouldBe(CommandKind.Read);
        RunLockCommand(LockCommands.Release);
        _cluster.Run();
        $"{output} {_cluster[0].TakeOutput()}".Trim().ShouldBe(replies);
    }

    [Fact]
    public void It_runs_when_an_abandoned_hold_expires()
    {
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        RunLockCommand(LockCommands.Lock);
        _cluster[0].Call("LMOVE", "a", "b", "LEFT", "LEFT").ShouldBeEmpty();

        _cluster.Elapse(3_000);

        _cluster[0].TakeOutput().ShouldBe("$1 x");
    }

    /// <summary>Acts as another client's transaction on the key "a", and returns the key's gate.</summary>
    private ulong RunLockCommand(string command)
    {
        LoopNode node = _cluster[0];
        var request = new Request
        {
            Spec = node.Node.Commands.Find(command)!,
            Kind = CommandKind.Lock,
            Session = node.Node.OpenSession(99, "127.0.0.1:3", "127.0.0.1:2"),
            ReadLevel = ConsistencyLevel.Quorum,
            WriteLevel = ConsistencyLevel.Quorum,
        };
        request.Arguments.Add(request.Spec.NameBytes);
        request.Arguments.Add("a"u8);
        NumberArgument.Add(request.Arguments, 1 << 8);
        request.RouteByKey(1, node.Node.View.Map!);
        ulong gateKey = request.GateKey;
        node.ShardTurn(0, shard => shard.Execute(request));
        return gateKey;
    }
}
