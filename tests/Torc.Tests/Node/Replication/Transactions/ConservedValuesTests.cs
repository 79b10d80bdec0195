using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Tests.Node.Replication.HotKeys;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// Clients at all nodes move unique values (tokens) between keys in different partitions, while other writes keep
/// memory or disk at its limit. Messages are delayed at random, but no node dies and no message is lost. Every token
/// must exist exactly once.
/// </summary>
public sealed class ConservedValuesTests
{
    private const int Rounds = 400, Keys = 4, Tokens = 8;

    private static readonly string Padding = new('t', 500);

    public static TheoryData<int, StorageMode, ulong> Runs
    {
        get
        {
            var runs = new TheoryData<int, StorageMode, ulong>();
            foreach (StorageMode mode in (StorageMode[])[StorageMode.Memory, StorageMode.Log])
            {
                foreach (ulong seed in (ulong[])[1, 2, 3, 4, 6, 64])
                    runs.Add(seed % 4 == 1 ? 1 : 3, mode, seed);
            }
            return runs;
        }
    }

    [Theory]
    [MemberData(nameof(Runs))]
    public void No_value_is_lost_or_doubled_when_storage_is_full(int nodes, StorageMode mode, ulong seed)
    {
        var random = new SeededRandom(seed);
        LoopCluster cluster = FullCluster.Open(nodes, mode);
        for (int token = 0; token < Tokens; token++)
            cluster.Pipeline(0, $"RPUSH list0 {Token("list", token)}|SADD set0 {Token("set", token)}");
        cluster.Pipeline(0, $"SET text0 {Token("text", 0)}|SET text1 {Token("text", 1)}");
        if (mode == StorageMode.Memory)
            cluster.Fill();
        for (int node = 0; node < nodes; node++)
            cluster[node].StopDiskGrowth();
        int moved = 0, refused = 0;

        for (int round = 0; round < Rounds; round++)
        {
            int node = random.Below(nodes);
            if (cluster[node].IsIdle)
            {
                string replies = cluster[node].TakeOutput();
                replies.ShouldNotContain("keys were changed", customMessage: $"round {round}");
                moved += replies.Contains(Padding, StringComparison.Ordinal) ? 1 : 0;
                refused += replies.Contains(FullCluster.RefusalOf(mode), StringComparison.Ordinal) ? 1 : 0;
                cluster[node].SendAll(random.Chance(0.6) ? Move(random) : FillOrFree(random));
            }
            if (random.Chance(0.01 * nodes))
                cluster[node].Disks[random.Below(2)].CapacityBytes += FullCluster.SegmentBytes;
            Advance(cluster, nodes, random);
        }

        for (int node = 0; node < nodes; node++)
        {
            foreach (CrashableDisk disk in cluster[node].Disks)
                disk.CapacityBytes = long.MaxValue;
            cluster.Pipeline(node, "PING").ShouldNotContain("keys were changed");
        }
        TokensOf(cluster).ShouldBe(
            [.. Names("list", Tokens), .. Names("set", Tokens), .. Names("text", 2)], ignoreOrder: true);
        moved.ShouldBeGreaterThan(0);
        refused.ShouldBeGreaterThan(0);
    }

    private static string Token(string kind, int number) => $"{kind}-{number}:{Padding}";

    private static IEnumerable<string> Names(string kind, int count) =>
        Enumerable.Range(0, count).Select(number => $"{kind}-{number}");

    private static string[] Move(SeededRandom random)
    {
        int from = random.Below(Keys), to = (from + 1 + random.Below(Keys - 1)) % Keys;
        return random.Below(6) switch
        {
            0 => [$"RPOPLPUSH list{from} list{to}"],
            1 => [$"BLMOVE list{from} list{to} LEFT RIGHT 0.02"],
            2 => [$"SMOVE set{from} set{to} {Token("set", random.Below(Tokens))}"],
            3 => [$"RENAMENX text{from} text{to}"],
            4 => ["MULTI", $"LMOVE list{from} list{to} LEFT LEFT", $"RENAMENX text{to} text{from}", "EXEC"],
            _ => [$"EVAL return(redis.call('rpoplpush',KEYS[1],KEYS[2])) 2 list{from} list{to}"],
        };
    }

    private static string[] FillOrFree(SeededRandom random)
    {
        string key = $"{FullCluster.Tags[random.Below(2)]}filler{random.Below(120)}";
        return [random.Chance(0.5) ? $"DEL {key}" : $"SET {key} {new string('f', 1 + random.Below(8_000))}"];
    }

    /// <summary>Delivers some messages, or lets a tick pass while one link lags.</summary>
    private static void Advance(LoopCluster cluster, int nodes, SeededRandom random)
    {
        for (int frames = random.Below(30); frames > 0; frames--)
            cluster.Deliver(random.Below(nodes), random.Below(nodes));
        if (random.Chance(0.5))
            return;
        int from = random.Below(nodes), to = random.Below(nodes);
        cluster.Cut(from, to);
        cluster.Elapse(20 * (1 + random.Below(3)));
        cluster.Heal(from, to);
    }

    private static List<string> TokensOf(LoopCluster cluster)
    {
        cluster.Elapse(4_000); // until the nodes have noticed the free disk space
        for (int key = 0; key < Keys; key++)
            cluster[0].SendAll($"LRANGE list{key} 0 -1", $"SMEMBERS set{key}", $"MGET text{key}");
        cluster.Elapse(1_000);
        List<RespValue> replies = cluster[0].TakeReplies();
        replies.Count.ShouldBe(3 * Keys);
        replies.Where(static reply => reply.IsError).Select(static reply => reply.Text).ShouldBeEmpty();
        return
        [
            .. replies.SelectMany(static reply => reply.Items)
                .Where(static item => !item.IsNull)
                .Select(static item => item.Text.Split(':')[0]),
        ];
    }
}
