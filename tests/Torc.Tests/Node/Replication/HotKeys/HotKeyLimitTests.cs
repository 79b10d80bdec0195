using System.Buffers;
using System.Text;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Tests.Node.Replication.Eviction;

namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Tests that a hot key, whose requests are coalesced into batches, gives the same replies as a cold key under long
/// pipelines, large replies and full memory.
/// </summary>
public sealed class HotKeyLimitTests
{
    [Fact]
    public void A_write_that_waited_for_eviction_is_answered_with_its_batch()
    {
        LoopCluster cluster = Caches.Open("allkeys-lru", nodes: 3, options: new NodeOptions { HotKeys = HotCluster.Eager with { KeysMax = 1 } });
        LoopNode node = cluster[0];
        node.Call("TORC.CONSISTENCY", "READ", "ONE", "WRITE", "ONE").ShouldBe("+OK");
        cluster.MakeHot(node, "SET k 0");

        cluster.Write("old", Caches.KeyCapacity);
        for (int round = 0; round < 10; round++)
        {
            string value = new((char)('a' + round), 20_000 + (1_000 * round));
            node.SendAll($"SET k {value}", "GET k");
            for (int ticks = 0; ticks < 100 && !node.IsIdle; ticks++)
                cluster.Elapse(20);
            node.TakeOutput().ShouldBe($"+OK ${value.Length} {value}");
        }
    }

    [Fact]
    public void Plain_writes_and_mixed_pipelines_do_not_hit_the_limit_of_waiters_per_key()
    {
        var cluster = new LoopCluster(
            5, order: PipelineOrder.Key, options: new NodeOptions { HotKeys = HotCluster.Eager, WaitersPerKeyMax = 8 });
        LoopNode node = cluster.NodeOf(isReplica: false);
        cluster.MakeHot(node, "SET k 0");

        node.CallPipelined("SET k 1".Times(50)).ShouldBe(string.Join(' ', "+OK".Times(50)));
        node.CallPipelined(Repeated(25, "SET k 1", "INCR k", "GET k")).ShouldBe(string.Join(' ', "+OK :2 $1 2".Times(25)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Replies_that_exceed_the_reply_buffer_are_delivered_in_several_steps(bool isBehindWrite)
    {
        var cluster = new LoopCluster(
            5, order: PipelineOrder.Key,
            options: new NodeOptions { HotKeys = HotCluster.Eager, ReplyBytesMax = 20_000 });
        LoopNode node = cluster.NodeOf(isReplica: false);
        string value = new('v', 1_000);
        cluster.MakeHot(node, $"SET k {value}", "GET k");

        node.SendAll([isBehindWrite ? $"SET k {value}" : "PING", .. "GET k".Times(60)]);
        cluster.Run();

        node.TakeReplies().Skip(1).Select(static reply => reply.Text).ShouldBe(value.Times(60));
    }

    [Fact]
    public void A_long_pipeline_does_not_time_out_while_it_makes_progress()
    {
        LoopCluster cluster = HotCluster.Make();
        LoopNode node = cluster.NodeOf(isReplica: false);
        cluster.MakeHot(node, "SET k 0");

        node.SendAll(Repeated(20, "SET k 1", "INCR k"));
        for (int step = 0; step < 1_000 && !node.IsIdle; step++)
        {
            cluster.Cut(node.Index, cluster.FirstReplica().Index);
            cluster.Elapse(300);
            cluster.Heal(node.Index, cluster.FirstReplica().Index);
            while (cluster.Deliver(node.Index, cluster.FirstReplica().Index))
                continue;
        }

        node.TakeOutput().ShouldBe(string.Join(' ', "+OK :2".Times(20)));
    }

    [Fact]
    public void Another_connection_does_not_wait_for_all_of_a_long_pipeline()
    {
        LoopCluster cluster = HotCluster.Make();
        LoopNode node = cluster.NodeOf(isReplica: false);
        cluster.MakeHot(node, "SET k 0");
        node.SendAll(Repeated(20, "SET k 1", "INCR k"));

        Session other = node.Node.OpenSession(99, "127.0.0.1:3", "127.0.0.1:2");
        var input = new ReadOnlySequence<byte>(Encoding.ASCII.GetBytes("APPEND k 0\r\n"));
        var requests = new List<Request>();
        other.Receive(ref input, cluster.Now);
        other.TakeDispatched(node.ShardOf("k"), requests);
        node.ShardTurn(node.ShardOf("k"), shard => requests.ForEach(shard.Execute));
        cluster.Run();

        node.TakeReplies().Count.ShouldBe(40);
        node.Call("GET", "k").ShouldBe("$1 2", "the APPEND ran before the pipeline's last SET");
    }

    private static string[] Repeated(int count, params string[] commands) => [.. Enumerable.Repeat(commands, count).SelectMany(static group => group)];
}
