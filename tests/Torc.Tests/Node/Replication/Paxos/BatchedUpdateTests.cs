using Torc.Base;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Paxos;

/// <summary>Tests that read-modify-write commands that queue for the same key are replicated in one batch.</summary>
public sealed class BatchedUpdateTests
{
    private const int PerNode = 150;
    private readonly LoopCluster _cluster = new(3, options: LoopCluster.TwoRounds, storage: new StorageOptions
    {
        SegmentBytes = 1 << 20,
        Mode = StorageMode.Memory,
        LargeRows = new LargeCollections(rowBytesMin: 1_000),
    }, order: PipelineOrder.Key);

    /// <summary>
    /// Without batching, each command would take a round trip. The distinct replies show that all commands ran in a
    /// single order.
    /// </summary>
    [Theory]
    [InlineData("INCR k")]
    [InlineData("RPUSH k x")]
    [InlineData("APPEND k x")]
    public void Queued_updates_take_few_round_trips(string command)
    {
        SendEverywhere(Enumerable.Repeat(command, PerNode));
        CountRounds().ShouldBeLessThan(PerNode / 3);
        AllAnswers().ShouldBe(Enumerable.Range(1, 3 * PerNode).Select(static n => $":{n}").Order(StringComparer.Ordinal));
    }

    /// <summary>A large collection is replicated as a sequence of edits instead of as one row.</summary>
    [Theory]
    [InlineData("ZADD", "ZINCRBY big 1 m7", "ZSCORE big m7")]
    [InlineData("HSET", "HINCRBY big m7 1", "HGET big m7")]
    public void Queued_updates_of_a_large_collection_take_few_round_trips(string add, string command, string read)
    {
        const int Members = 1_000;
        string[] members = [.. Enumerable.Range(0, Members).SelectMany(i => add == "ZADD" ? (string[])["0", $"m{i}"] : [$"m{i}", "0"])];
        _cluster[0].Call([add, "big", .. members]).ShouldBe($":{Members}");
        _cluster[0].Call(command.Split(' '));

        SendEverywhere(Enumerable.Repeat(command, PerNode));
        CountRounds().ShouldBeLessThan(PerNode / 3);
        AllAnswers().Length.ShouldBeGreaterThanOrEqualTo(3 * PerNode);
        _cluster.Elapse(1_000);
        for (int node = 0; node < 3; node++)
            _cluster[node].Call(read.Split(' ')).ShouldEndWith($" {(3 * PerNode) + 1}");
    }

    [Fact]
    public void Each_update_sees_the_effects_of_earlier_updates_in_its_batch()
    {
        string[] commands = ["SETNX k 0", "INCR k", "GETSET k 40", "INCR k", "SETNX k 9", "APPEND k 1", "GETDEL k", "INCR k"];
        _cluster[0].CallPipelined(commands).ShouldBe(":1 :1 $1 1 :41 :0 :3 $3 411 :1");

        SendEverywhere(["SADD s a b", "SADD s b c", "SREM s a"]);
        _cluster.Run();
        AllAnswers();
        _cluster[1].Call("SMEMBERS", "s").ShouldStartWith("*2");
    }

    /// <summary>
    /// The log is full when the SET XX is about to be written. By the time there is space, the key has expired, so the
    /// SET changes nothing. The APPEND that was batched with it must still be applied.
    /// </summary>
    [Fact]
    public void Batched_updates_still_run_if_the_first_becomes_a_no_op()
    {
        var storage = new StorageOptions { SegmentBytes = 1 << 14 };
        var cluster = new LoopCluster(
            3, partitions: 1, shards: 1, options: LoopCluster.TwoRounds, storage: storage, order: PipelineOrder.Key);
        int coordinator = cluster[0].ReplicasOf("k")[0];
        cluster[coordinator].Call("SET", "k", "5", "PX", "50").ShouldBe("+OK");
        cluster.Run();
        foreach (int other in Enumerable.Range(0, 3).Except([coordinator]))
            cluster.Cut(other, coordinator);
        cluster[coordinator].Send("SET", "k", new string('x', 1_000), "XX").ShouldBeEmpty();
        cluster[coordinator].Send("APPEND", "k", "y").ShouldBeEmpty();
        cluster.Run();
        for (int key = 0; key < 100; key++)
            cluster[coordinator].Send("SET", $"other{key}", new string('x', 1_000));
        foreach (int other in Enumerable.Range(0, 3).Except([coordinator]))
            cluster.Heal(other, coordinator);
        cluster.Run();
        cluster.WallMs += 100;
        cluster.Elapse(1_000);

        cluster[coordinator].TakeOutput().ShouldStartWith("$-1 :1 +OK");
        cluster[coordinator].CallAndWait("GET", "k").ShouldBe("$1 y");
    }

    /// <summary>All three commands share one write. No acknowledgment arrives, so each command is retried.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void A_retried_no_op_does_not_see_the_later_commands_of_its_pipeline(int fillers)
    {
        (int coordinator, int second, int third) = MakeSet(fillers);
        _cluster[coordinator].Receive(Commands(["EXPIRE k 100 NX", "SREM k m", "SADD k m n"]));
        _cluster.Deliver(coordinator, second).ShouldBeTrue();
        _cluster.Deliver(second, coordinator).ShouldBeTrue();
        _cluster.Cut(second, coordinator);
        _cluster.Cut(third, coordinator);
        _cluster.Run();
        _cluster.Kill(coordinator);
        _cluster.Heal(second, coordinator);
        _cluster.Heal(third, coordinator);
        _cluster.RestartLinks(coordinator);
        _cluster.Elapse(1_000);

        _cluster[coordinator].TakeOutput().ShouldBe(":1 :0 :2");
    }

    /// <summary>
    /// The reply to the SREM is lost on the way to the client's node. The client's next command is batched with another
    /// client's update.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void A_no_op_retried_at_another_coordinator_does_not_see_later_commands(int fillers)
    {
        (int coordinator, int second, _) = MakeSet(fillers);
        _cluster.Cut(coordinator, second);
        _cluster[second].Send("SREM", "k", "m").ShouldBeEmpty();
        _cluster.Elapse(100);
        _cluster[coordinator].Send("SADD", "k", "a").ShouldBeEmpty();
        _cluster[second].Send("SADD", "k", "m", "n").ShouldBeEmpty();
        _cluster.Deliver(second, coordinator).ShouldBeTrue();
        _cluster.Elapse(100);
        _cluster[coordinator].TakeOutput().ShouldBe(":1");
        _cluster.Kill(coordinator);
        _cluster.Elapse(1_000);

        _cluster[second].TakeOutput().ShouldBe(":0 :2");
    }

    /// <summary>
    /// The SREM removes nothing, but it finds a stale replica, and so writes the unchanged set back to the replicas.
    /// Its reply is lost, and its retry must not remove the member that the next command adds.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void A_retry_is_not_reordered_after_the_next_command_following_a_write_back(int fillers)
    {
        (int coordinator, int second, int third) = MakeSet(fillers);
        _cluster.Cut(coordinator, third);
        _cluster[coordinator].Call("SADD", "k", "a").ShouldBe(":1");
        _cluster.DropFrames(coordinator, third);
        _cluster.Heal(coordinator, third);
        _cluster.Cut(coordinator, second);
        _cluster[second].Send("SREM", "k", "m").ShouldBeEmpty();
        _cluster.Elapse(100);
        _cluster[second].Send("SADD", "k", "m", "n").ShouldBeEmpty();
        _cluster.Elapse(60);
        _cluster.Kill(coordinator);
        _cluster.Elapse(1_000);

        _cluster[second].TakeOutput().ShouldBe(":0 :2");
        _cluster[second].Call("SISMEMBER", "k", "m").ShouldBe(":1");
    }

    /// <summary>
    /// The batch that contains the update is not acknowledged. In the meantime, the first replica returns, and
    /// coordinates a later update from the same node.
    /// </summary>
    [Theory]
    [InlineData(0)]
    [InlineData(100)]
    public void A_batched_update_from_a_client_of_the_coordinator_is_applied_once(int fillers)
    {
        ushort[] replicas = _cluster[0].ReplicasOf("k");
        (int away, int coordinator, int other) = (replicas[0], replicas[1], replicas[2]);
        _cluster[away].Call(["RPUSH", "k", "first", .. Enumerable.Range(0, fillers).Select(static i => $"filler number {i}")]);
        _cluster.Kill(away);
        _cluster.Elapse(100);
        _cluster[other].Send("RPUSH", "k", "a").ShouldBeEmpty();
        _cluster.Deliver(other, coordinator).ShouldBeTrue();
        _cluster[coordinator].Send("RPUSH", "k", "b").ShouldBeEmpty();
        _cluster.Deliver(coordinator, other).ShouldBeTrue();
        _cluster.Deliver(other, coordinator).ShouldBeTrue();
        _cluster.Cut(other, coordinator);
        _cluster.RestartLinks(away);
        _cluster.Elapse(100);
        _cluster[coordinator].Reconnect();
        _cluster[coordinator].CallAndWait("RPUSH", "k", "c").ShouldBe($":{fillers + 4}");
        _cluster.Kill(other);
        _cluster.Elapse(1_000);

        _cluster[coordinator].CallAndWait("LRANGE", "k", "-3", "-1").ShouldBe("*3 $1 a $1 b $1 c");
    }

    /// <summary>
    /// Creates a set at key k, and returns the key's replicas. With 100 filler members, the set is large enough to be
    /// replicated as edits.
    /// </summary>
    private (int First, int Second, int Third) MakeSet(int fillers)
    {
        ushort[] replicas = _cluster[0].ReplicasOf("k");
        _cluster[replicas[0]].Call(["SADD", "k", "first", .. Enumerable.Range(0, fillers).Select(static i => $"filler number {i}")]);
        _cluster.Run();
        return (replicas[0], replicas[1], replicas[2]);
    }

    private static byte[] Commands(IEnumerable<string> commands)
    {
        using var bytes = new ByteWriter();
        foreach (string command in commands)
            bytes.Command(command.Split(' '));
        return bytes.Written.ToArray();
    }

    private void SendEverywhere(IEnumerable<string> commands)
    {
        byte[] bytes = Commands(commands);
        for (int node = 0; node < 3; node++)
            _cluster[node].Receive(bytes);
    }

    private int CountRounds()
    {
        int rounds = 0;
        while (_cluster.RunOnce())
            rounds++;
        return rounds;
    }

    private string[] AllAnswers() => [.. Enumerable.Range(0, 3).SelectMany(node => _cluster[node].TakeOutput().Split(' ')).Order(StringComparer.Ordinal)];
}
