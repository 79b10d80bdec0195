using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Tests.Node.Clients.Transactions;

/// <summary>
/// Tests a transaction that needs a key held by another transaction, on a single node. A hold makes other requests for
/// the key wait in a queue (the key's gate) at its coordinator.
/// </summary>
public sealed class HeldKeyTests
{
    private LoopCluster _cluster = new(1, shards: 1);

    /// <summary>
    /// The transaction waits by queuing a read. If it queued for its own hold, the next transaction would find the key
    /// held again, and a busy key would never return to running without holds.
    /// </summary>
    [Theory]
    [InlineData("LMOVE a b LEFT LEFT", "$1 x")]
    [InlineData("BLMOVE a b LEFT LEFT 0", "$1 x")]
    [InlineData("MULTI|LPOP a|EXEC", "+OK +QUEUED *1 $1 x")]
    public void A_transaction_waits_for_the_release_without_queuing_for_a_hold(string commands, string replies)
    {
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        ulong dbKeyHash = RunHoldCommand(HoldCommands.Hold);

        string output = _cluster[0].CallPipelined(commands.Split('|'));

        output.ShouldNotContain("x");
        _cluster[0].Node.Shards[0].KeyGate.WaitersOf(dbKeyHash).ShouldHaveSingleItem()
            .Request.Kind.ShouldBe(CommandKind.Read);
        RunHoldCommand(HoldCommands.Release);
        _cluster.Run();
        $"{output} {_cluster[0].TakeOutput()}".Trim().ShouldBe(replies);
    }

    [Fact]
    public void A_transaction_runs_when_an_abandoned_hold_expires()
    {
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        RunHoldCommand(HoldCommands.Hold);
        _cluster[0].Call("LMOVE", "a", "b", "LEFT", "LEFT").ShouldBeEmpty();

        _cluster.Elapse(3_000);

        _cluster[0].TakeOutput().ShouldBe("$1 x");
    }

    [Fact]
    public void Blocking_in_an_earlier_call_does_not_count_toward_the_hold_timeout()
    {
        _cluster[0].Call("RPUSH", "a", "x").ShouldBe(":1");
        _cluster[0].CallPipelined("BLPOP empty 11", "BLPOP a 0").ShouldBeEmpty();
        _cluster.Elapse(10_500);
        RunHoldCommand(HoldCommands.Hold);
        for (int halfSeconds = 0; halfSeconds < 18; halfSeconds++)
        {
            _cluster.Elapse(500);
            RunHoldCommand(HoldCommands.Extend);
        }
        _cluster[0].TakeOutput().ShouldBe("*-1");

        RunHoldCommand(HoldCommands.Release);
        _cluster.Elapse(100);

        _cluster[0].TakeOutput().ShouldBe("*2 $1 a $1 x");
    }

    [Fact]
    public void Notifications_wait_until_the_committed_attempt_is_in_the_log()
    {
        KeyEventLetters.TryParse("Kl", out KeyEventKinds kinds).ShouldBeTrue();
        _cluster = new LoopCluster(1, shards: 1, options: new NodeOptions { KeyEvents = kinds });
        LoopNode node = _cluster[0];
        node.Call("RPUSH", "a", "x").ShouldBe(":1");
        node.Call("SUBSCRIBE", "__keyspace@0__:b").ShouldEndWith(":1");
        RunHoldCommand(HoldCommands.Hold);
        node.HeldLogReplies = [];
        node.ReceiveFromOther("LMOVE a b LEFT LEFT\r\n"u8);
        RunHoldCommand(HoldCommands.Release);
        node.HeldLogReplies.Count.ShouldBe(2, "one for each attempt");

        node.HeldLogReplies.Dequeue().Invoke();
        _cluster.Elapse(100);
        node.TakeOutput().ShouldBeEmpty();

        node.HeldLogReplies.Dequeue().Invoke();
        _cluster.Elapse(100);
        node.TakeOutput().ShouldEndWith("lpush");
    }

    private ulong RunHoldCommand(string command) => RunHoldCommand(_cluster[0], command, "a");

    /// <summary>
    /// Takes, extends or releases a hold as another client's transaction would. Returns the ID of the key's queue.
    /// </summary>
    internal static ulong RunHoldCommand(LoopNode node, string command, string key)
    {
        var request = new Request
        {
            Spec = node.Node.Commands.Find(command)!,
            Kind = CommandKind.Lock,
            Session = node.Node.OpenSession(99, "127.0.0.1:3", "127.0.0.1:2"),
            ReadLevel = ConsistencyLevel.Quorum,
            WriteLevel = ConsistencyLevel.Quorum,
        };
        request.Arguments.Add(request.Spec.NameBytes);
        request.Arguments.Add(System.Text.Encoding.ASCII.GetBytes(key));
        NumberArgument.Add(request.Arguments, 1 << 8);
        request.RouteByKey(1, node.Node.View.Map!);
        ulong dbKeyHash = request.DbKeyHash;
        node.ShardTurn(0, shard => shard.Execute(request));
        return dbKeyHash;
    }
}
