using System.Text;
using Torc.Base;
using Torc.Node.Replication.Rows;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

public sealed class GroupCommitTests
{
    private const string Increment = "EVAL \"return redis.call('INCR', KEYS[1])\" 1";

    [Fact]
    public void A_pipeline_of_scripts_commits_in_one_round_trip()
    {
        var cluster = new LoopCluster(3, shards: 1);
        Send(cluster[0], [$"{Increment} a", $"{Increment} b", $"{Increment} a"]);

        cluster.Carry(0, 1).ShouldBeTrue();
        cluster.Carry(1, 0).ShouldBeTrue();

        cluster[0].TakeOutput().ShouldBe(":1 :1 :2");
    }

    [Fact]
    public void A_burst_on_one_list_travels_as_one_patch()
    {
        LoopCluster cluster = Open(3, shards: 1);
        Run(cluster, 0, [.. Enumerable.Repeat("RPUSH list x", 500)]);
        long sent = cluster.BytesSent;

        Send(cluster[0], Enumerable.Repeat("RPUSH list x", 500));
        cluster.Run();

        cluster[0].TakeOutput().ShouldBe(string.Join(' ', Enumerable.Range(501, 500).Select(static n => $":{n}")));
        (cluster.BytesSent - sent).ShouldBeLessThan(5_000);
    }

    /// <summary>The reference sends one command at a time, so it forms no groups.</summary>
    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 3)]
    [InlineData(3, 1)]
    [InlineData(3, 3)]
    [InlineData(5, 2)]
    public void A_pipeline_replies_as_if_its_commands_were_sent_one_by_one(int nodes, int shards)
    {
        ulong seed = (ulong)((10 * nodes) + shards);
        var random = new SeededRandom(seed);
        LoopCluster cluster = Open(nodes, shards), reference = Open(1, 1);
        for (int round = 0; round < 60; round++)
        {
            string[] commands = [.. Enumerable.Range(0, 1 + random.Below(20)).Select(_ => Draw(random))];
            string expected = string.Join(' ', commands.Select(command => Run(reference, 0, [command])));
            Run(cluster, random.Below(nodes), commands).ShouldBe(expected, $"seed {seed}, round {round}");
        }
    }

    [Theory]
    [InlineData(3, 1)]
    [InlineData(5, 2)]
    public void Nodes_take_turns_on_a_contended_key(int nodes, int shards)
    {
        LoopCluster cluster = Open(nodes, shards);
        int[] answered = new int[nodes];
        for (int step = 0; step < 1_500; step++)
        {
            for (int node = 0; node < nodes; node++)
            {
                answered[node] += cluster[node].TakeOutput().Count(static letter => letter == ':');
                if (cluster[node].IsAtRest)
                    Send(cluster[node], [$"{Increment} hot"]);
            }
            cluster.RunOnce();
        }

        answered.Min().ShouldBeGreaterThan(Math.Max(10, answered.Max() / 3), string.Join(' ', answered));
    }

    [Fact]
    public void Commit_records_are_reused()
    {
        var cluster = new LoopCluster(3, shards: 1);
        for (int count = 1; count <= 200; count++)
            Run(cluster, 0, [$"{Increment} a"]).ShouldBe($":{count}");

        cluster[1].LiveRecords().ShouldBeLessThan(10);
    }

    private static string Draw(SeededRandom random)
    {
        string list = $"list{random.Below(3)}", other = $"list{random.Below(3)}", counter = $"n{random.Below(3)}";
        string push = $"redis.call('RPUSH', KEYS[1], string.rep('{random.Below(10)}', 40))";
        return random.Below(12) switch
        {
            0 => $"LRANGE {list} 0 1",
            1 => $"RPOPLPUSH {list} {other}",
            2 => $"MSET {counter} 7 n3 8",
            3 => $"EVAL \"{push} return redis.call('INCR', '{counter}')\" 1 {list}", // an undeclared key
            4 => $"EVAL \"{push} return #redis.call('KEYS', '*')\" 1 {list}", // stops its group halfway
            5 => $"EVAL \"{push} return redis.call('INCR', KEYS[1])\" 1 {list}", // fails after a write
            6 => $"EVALSHA {new string('0', 40)} 1 {list}",
            7 => "EVAL \"return 5\" 0",
            8 => $"EVAL \"return {push}\" 1 {list}",
            9 => "EVAL too-few",
            _ => $"{Increment} {counter}",
        };
    }

    private static LoopCluster Open(int nodes, int shards) => new(
        nodes,
        shards: shards,
        storage: new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 300),
        });

    private static void Send(LoopNode node, IEnumerable<string> commands) =>
        node.Receive(Encoding.ASCII.GetBytes(string.Concat(commands.Select(static command => command + "\r\n"))));

    private static string Run(LoopCluster cluster, int node, string[] commands)
    {
        Send(cluster[node], commands);
        cluster.Run();
        for (int ticks = 0; ticks < 100 && !cluster[node].IsAtRest; ticks++)
            cluster.Elapse(20);
        return cluster[node].TakeOutput();
    }
}
