using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Homes;
using Torc.Storage;
using Torc.Tests.Node.Replication.HotKeys;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Checks that random transactions get the same replies as on a single node when they are sent in envelopes to their
/// home, the shard that runs all transactions on a set of busy keys.
/// </summary>
public sealed class HomeEquivalenceTests
{
    private const int Steps = 350;

    /// <summary>A capital letter after a percent sign is a random key of that type, and N is a number.</summary>
    private static readonly string[] Commands =
    [
        "INCRBY %S %N", "SET %S %N", "GET %S", "APPEND %S %N", "GETDEL %S", "SETNX %S %N", "INCRBYFLOAT %S 0.5",
        "MGET %S %S %L", "EXISTS %S %L %H", "MSET %S %N %S %N", "MSETNX %S %N %S %N", "DEL %S %Z", "RENAME %S %S",
        "COPY %L %L REPLACE", "LPUSH %L %N %N %N", "RPUSH %L element-number-%N-of-a-large-row", "RPOP %L",
        "LRANGE %L 0 -1", "RPOPLPUSH %L %L", "LMPOP 2 %L %L LEFT COUNT 2", "LPUSH %S wrong", "SORT %L ALPHA STORE %L",
        "HSET %H f%N %N", "HINCRBY %H f%N 1", "HGETALL %H", "ZINCRBY %Z 1.5 m%N", "ZRANGE %Z 0 -1 WITHSCORES",
        "ZPOPMIN %Z", "ZUNIONSTORE %Z 2 %Z %Z", "SADD %T %N", "SMOVE %T %T %N", "SINTERSTORE %T %T %T", "SCARD %T",
        "PFADD %P %N", "PFMERGE %P %P", "PFCOUNT %P %P", "BITOP OR %S %S %S", "SET %S v EX never", "TYPE %L",
    ];

    private static readonly string[] Scripts =
    [
        "local n = redis.call('INCR', KEYS[1] .. 'n') redis.call('HSET', KEYS[1] .. n, 'n', n) return {n, KEYS}",
        "redis.setresp(3) redis.call('HINCRBY', KEYS[1] .. 'h', 'f', 1) return redis.call('HGETALL', KEYS[1] .. 'h')",
        "redis.call('INCR', KEYS[1] .. 'n') return redis.call('LPUSH', KEYS[1] .. 'n', 1)",
        "return {redis.pcall('GET', KEYS[1]), redis.call('GET', KEYS[1] .. 'n'), true, 1.5}",
        "redis.call('SELECT', 2) return redis.call('INCR', KEYS[1] .. 'n')",
        "return redis.call('INCR', 'untagged') + redis.call('PUBLISH', 'channel', 'text')",
        "redis.call('INCR', KEYS[1] .. 'n') error('stop')",
    ];

    [Theory]
    [InlineData(1, 5, 2, false)]
    [InlineData(2, 5, 1, true)]
    [InlineData(3, 3, 4, false)]
    [InlineData(4, 3, 2, true)]
    [InlineData(5, 6, 3, true)]
    public void Replies_are_those_of_a_single_node(ulong seed, int nodes, int shards, bool losesResults)
    {
        var random = new SeededRandom(seed);
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 100),
        };
        var cluster = new HomeCluster(nodes, shards, storage: storage) { LosesResults = losesResults };
        var reference = new HomeCluster(nodes: 1, shards: 1, storage: storage);
        string tag = seed % 3 == 0 ? "" : Tag;
        string[] keys = [.. from type in "SLHZTP" from number in "012" select $"{tag}{type}{number}"];
        for (int step = 0; step < Steps; step++)
        {
            LoopNode node = cluster.Loop[random.Below(nodes)];
            if (random.Chance(0.05))
                cluster.Loop.Elapse(RouteTable.LifetimeMs);
            if (random.Chance(0.2))
                cluster.Loop.RouteTo(random.Chance(0.7) ? Tag : $"other{random.Below(9)}", isBusy: true, keys);
            string[] settings = [$"HELLO {2 + random.Below(2)}", $"SELECT {(random.Chance(0.7) ? 0 : 1)}"];
            cluster.Run(node, settings);
            reference.Run(reference.Loop[0], settings);
            string[] pipeline = RandomPipeline(random, tag);

            string replies = cluster.Run(node, pipeline);

            replies.ShouldBe(reference.Run(reference.Loop[0], pipeline), $"step {step}: {string.Join(" | ", pipeline)}");
            replies.ShouldNotContain("-TIMEOUT");
        }

        cluster.Outcomes.Count(static outcome => outcome == EnvelopeOutcome.Committed).ShouldBeGreaterThan(Steps / 8);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_hot_list_gets_the_pushes_of_all_nodes_once_and_in_the_order_of_each_connection(bool losesResults)
    {
        const int Rounds = 10, Depth = 8;
        var cluster = new HomeCluster(HotCluster.Make()) { LosesResults = losesResults };
        List<(string Element, long Position)> pushed = [];
        for (int round = 0; round < Rounds; round++)
        {
            string[] ElementsOf(LoopNode node) =>
                [.. Enumerable.Range(0, Depth).Select(n => $"{node.Index}.{round}.{n}")];
            foreach (LoopNode node in cluster.Nodes)
                node.SendAll(ElementsOf(node).Select(static element => $"LPUSH {Tag} {element}"));
            foreach (LoopNode node in cluster.Nodes)
            {
                cluster.AwaitReplies(node);
                long[] positions = [.. node.TakeReplies().Select(static reply => reply.Integer)];
                positions.ShouldBeInOrder();
                pushed.AddRange(ElementsOf(node).Zip(positions));
            }
            cluster.Loop.Elapse(20);
        }

        cluster.Loop.Ask(0, $"LRANGE {Tag} 0 -1").Items.Select(static item => item.Text)
            .ShouldBe(pushed.OrderByDescending(static push => push.Position).Select(static push => push.Element));
        cluster.Messages.ShouldContain(
            message => message.Kind == PeerMessageKind.Envelope && message.From == cluster.Outsider.Index);
    }

    private static string[] RandomPipeline(SeededRandom random, string tag)
    {
        return random.Below(20) switch
        {
            0 => ["SWAPDB 0 1"],
            1 or 2 => [Fill($"LPUSH {tag}L0 %N %N"), $"BRPOP {tag}L0 0", Fill($"BLMOVE {tag}L0 %L LEFT RIGHT 0")],
            3 => [$"DEL {tag}L1", $"LPUSH {tag}L1 last", .. $"BRPOP {tag}L1 0.05".Times(3), $"LPUSH {tag}L1 later"],
            4 => ["MULTI", Fill("BRPOP %L 0"), "PING", Fill("PUBLISH channel %N"), Next(), "EXEC"],
            < 11 => ["MULTI", .. Several(), "EXEC"],
            _ => Several(),
        };

        string[] Several() => [.. Enumerable.Range(0, 1 + random.Below(5)).Select(_ => Next())];

        string Next() => random.Chance(0.25)
            ? Eval(Scripts[random.Below(Scripts.Length)], Fill("%S"))
            : Fill(Commands[random.Below(Commands.Length)]);

        string Fill(string command) => string.Concat(command.Split('%').Select((part, index) => index == 0 ? part
            : part[0] == 'N' ? $"{random.Below(5)}{part[1..]}"
            : $"{tag}{part[0]}{random.Below(3)}{part[1..]}"));
    }
}
