using Torc.Base;
using Torc.Node.Replication.Paxos;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Protocols.Resp;
using Torc.Tests.Node.Feeds;

namespace Torc.Tests.Node;

/// <summary>
/// Repeats loads whose keys, clients and channels come and go, and checks that no field of a node keeps
/// growing. The store is left out, because its memory moves in whole segments.
/// </summary>
public sealed class SteadyLoadTests
{
    private const int ClientsPerRound = 300, WarmUpRounds = 2, MeasuredRounds = 2;

    /// <summary>Longer than request IDs, routes, promises and tombstones last.</summary>
    private const int PauseMs = 70_000;

    [Theory]
    [InlineData(3, 1)]
    [InlineData(4, 2)]
    [Trait("Category", "Long")]
    public void No_field_of_a_node_grows_with_the_history(int nodes, int dataCenters)
    {
        LoopCluster cluster = new LoopCluster(
            nodes, partitions: 4, dataCenters: dataCenters, replicas: dataCenters == 1 ? 3 : 1,
            storage: RelayedFeed.InMemory, options: new() { TombstoneAgeMs = 1_000 }).WithFeed("MAXAGE 10");
        cluster.Await("TS.CREATE series RETENTION 100").ShouldBe("+OK");
        cluster.Await("XGROUP CREATE events group $ MKSTREAM").ShouldBe("+OK");
        List<Dictionary<string, long>> sizes = [];

        for (int round = 0; round < WarmUpRounds + MeasuredRounds; round++)
        {
            for (int id = round * ClientsPerRound; id < (round + 1) * ClientsPerRound; id++)
                RunClient(cluster, id % nodes, id + 1);
            cluster.Elapse(PauseMs);
            sizes.Add(ReachableSizes.ByField(cluster[0].Node, IsSkipped));
        }

        // Anything that is kept for each client or key gains more than this.
        sizes[^1].Select(last => (last.Key, Gain: last.Value - sizes[WarmUpRounds - 1].GetValueOrDefault(last.Key)))
            .Where(static field => field.Gain > ClientsPerRound / 4).ShouldBeEmpty();
    }

    /// <summary>The two tables and the buffers have fixed limits, which this load is too short to reach.</summary>
    private static bool IsSkipped(Type type) =>
        type == typeof(HoldLocations) || type == typeof(UnrecordedRequests) || type == typeof(ByteWriter)
        || type == typeof(CommandBuffer)
        || type.Namespace?.Split('.') is ["Torc", "Storage" or "Tests" or "Simulator", ..];

    private static void RunClient(LoopCluster cluster, int node, int id)
    {
        cluster[node].Reconnect();
        string[] commands =
        [
            "HELLO 3", $"TORC.REQUEST r{id} SET request{id} v PX 500",
            id % 5 < 2 ? "CLIENT TRACKING ON" : "TORC.CONSISTENCY WRITE LOCAL_QUORUM",
            $"INCR limit{id}", $"PEXPIRE limit{id} 500", $"GET missing{id}", $"DEL missing{id}",
            $"SET session{id} v PX 500", $"GETEX session{id} PX 600",
            $"EVAL return(redis.call('SET',KEYS[1],1,'PX',500)) 1 script{id}", $"SET k{id} v PX 500",
            $"WATCH job{id}", "MULTI", $"HSET job{id} f v", $"LPUSH queue{id} {id}", $"ZADD window {id} {id}", "EXEC",
            $"BLPOP queue{id} 1", $"BLPOP idle{id} 0.01", $"DEL job{id} queue{id}",
            $"ZREMRANGEBYSCORE window 0 {id - 10}", $"TS.ADD series {id * 10} 1",
            $"XADD events MAXLEN 10 {id} f v", "XREADGROUP GROUP group c STREAMS events >", $"XACK events group {id}",
            $"PUBLISH channel{id} m", $"SUBSCRIBE channel{id}",
        ];
        foreach (string command in commands)
            cluster.Await(command, node).ShouldNotStartWith("-", customMessage: command);
    }
}
