using Torc.Base;
using Torc.Node.Replication.Paging;
using Torc.Storage;
using Torc.Tests.Commands;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Runs random commands on paged collections (on-disk B+ trees), and compares the replies with those of a cluster that
/// pages nothing.
/// </summary>
public sealed class PagedCommandTests
{
    private static readonly string[] Keys = ["h", "s", "z", "l", "x", "t", "s2", "{copy}"];

    [Theory]
    [InlineData(1, "collections", 1)]
    [InlineData(1, "collections", 2)]
    [InlineData(3, "collections", 3)]
    [InlineData(1, "streams", 4)]
    [InlineData(3, "streams", 5)]
    [InlineData(1, "series", 6)]
    [InlineData(3, "series", 7)]
    [Trait("Category", "Long")]
    public void Replies_match_under_page_faults_and_crashes_and_no_tree_node_leaks(int nodes, string types, int seed)
    {
        PagingOptions paging =
            seed == 1 ? PagedCluster.Tiny : PagedCluster.Tiny with { StepBytes = 400, PatchSplicesMax = 1 };
        var random = new SeededRandom((ulong)seed);
        LoopCluster paged = PagedCluster.Of(nodes, paging);
        LoopCluster model = LargeCollectionTests.Make(1, StorageMode.Memory, null);
        long faults = 0;
        for (int step = 0; step < 3_000; step++)
        {
            if (step % 500 == 0)
            {
                int crashed = random.Below(nodes);
                faults += paged.ShardOf(crashed).Paging.Faults;
                paged.Crash(crashed, random);
                paged.MakeCold(crashed, random.Fork("disk"), missChance: 0.3);
                for (int key = 0; key < 400; key++) // pushes the tree nodes out of memory
                    paged.Ask(crashed, "SET", $"filler{key}", new string('f', 1_000)).ShouldBe("+OK");
            }
            string[] commands =
                [.. Enumerable.Range(0, random.Chance(0.1) ? 4 : 1).Select(_ => RandomCommand(types, random, step))];
            Run(paged, random.Below(nodes), commands)
                .ShouldBe(Run(model, 0, commands), $"step {step}: {string.Join(" | ", commands)}");
            if (step % 10 == 0)
                paged.Elapse(100);
        }
        faults.ShouldBeGreaterThan(0);

        paged.Elapse(150_000);
        for (int node = 0; node < nodes; node++)
            paged.StoredNodes(node).ShouldBe(paged.ReachableNodes(node, Keys), $"node {node}");
    }

    private static string Run(LoopCluster cluster, int node, string[] commands)
    {
        if (commands is [string only])
            return Normalize(only, cluster.Ask(node, only.Split(' ')));
        cluster.Ask(node, "MULTI");
        foreach (string command in commands.Where(static command => !DependsOnOrder(command)))
            cluster.Ask(node, command.Split(' '));
        return cluster.Ask(node, "EXEC");
    }

    /// <summary>
    /// Returns whether the reply depends on the order of elements, which differs in a paged hash or set.
    /// </summary>
    private static bool DependsOnOrder(string command) =>
        command is "HGETALL h" or "SMEMBERS s" or "SINTER s s" or "DUMP h" or "DUMP s";

    private static string Normalize(string command, string reply) => !DependsOnOrder(command) ? reply
        : command.StartsWith("DUMP") ? reply.Split(' ')[0]
        : string.Join(' ', reply.Split(' ').Order(StringComparer.Ordinal));

    private static string RandomCommand(string types, SeededRandom random, int step) => types switch
    {
        "streams" => LargeCollectionTests.RandomStreamCommand(random, step),
        "series" => RandomSeriesCommand(random, step),
        _ => LargeCollectionTests.RandomCommand(random, grows: step / 600 % 3 < 2),
    };

    internal static string RandomSeriesCommand(SeededRandom random, int step)
    {
        int time = random.Below((step + 1) * 10);
        return random.Below(12) switch
        {
            < 5 => "TS.MADD"
                + string.Concat(Enumerable.Range(0, 5).Select(i => $" t {(step * 10) + i} {random.Below(9_999)}")),
            5 => $"TS.ADD t {time} {random.Below(99)} ON_DUPLICATE LAST",
            6 => $"TS.RANGE t {time} {time + 300}",
            7 => $"TS.REVRANGE t - {time} COUNT 5",
            8 => $"TS.RANGE t {time} {time + 5_000} AGGREGATION sum 1000",
            9 => $"TS.DEL t {time} {time + random.Below(random.Chance(0.05) ? 3_000 : 20)}",
            10 => "TS.CREATE t",
            _ => "TS.GET t",
        };
    }
}
