using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Replication;

/// <summary>Every command that appends a value to the log waits while compaction is behind.</summary>
public sealed class ThrottledWriteTests
{
    private const int Rounds = 300;

    public static TheoryData<int, string> Loads()
    {
        string[] rounds =
        [
            "EXPIRE {k}a 1%", "EXPIRE filler% 1000", "PEXPIREAT {k}a 19000000000%", "GETEX {k}a EX 1%",
            "EXPIRE {k}a 1%;PERSIST {k}a", "RENAME {k}a {k}b;RENAME {k}b {k}a", "COPY {k}a {k}b REPLACE",
            "MOVE {k}a 1;SELECT 1;MOVE {k}a 0;SELECT 0", "SETRANGE {k}a 0 %", "HEXPIRE {k}h 1% FIELDS 1 f",
            "EXPIRE {k}h 1%", "MULTI;EXPIRE {k}a 1%;EXEC", "EVAL redis.call('EXPIRE',KEYS[1],1%) 1 {k}a",
        ];
        var loads = new TheoryData<int, string>();
        foreach (string round in rounds)
        {
            loads.Add(1, round);
            loads.Add(3, round);
        }
        return loads;
    }

    /// <summary>The commands of a round are separated by semicolons, and % stands for the round's number.</summary>
    [Theory]
    [MemberData(nameof(Loads))]
    public void A_command_that_rewrites_a_row_is_slowed_down(int nodes, string commands)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged: false);
        cluster.Await($"SET {{k}}a {new string('v', 400)}", $"HSET {{k}}h f {new string('v', 400)}");
        FallBehind(cluster, nodes);
        long endMs = cluster.WallMs + 3_000;
        int rounds = 0;

        for (; rounds < Rounds && cluster.WallMs < endMs; rounds++)
        {
            foreach (string command in commands.Replace("%", $"{rounds:d3}", StringComparison.Ordinal).Split(';'))
                cluster.Await(command).ShouldNotStartWith("-");
        }

        rounds.ShouldBeInRange(1, Rounds / 5);
    }

    /// <summary>Fills the logs with records that the stores expect to be released, until writes are slowest.</summary>
    private static void FallBehind(LoopCluster cluster, int nodes)
    {
        for (int node = 0; node < nodes; node++)
            cluster.StoreOf(node).RetainedGarbage = new RetainedGarbage(0, ReleasedBytes: 1L << 40);
        for (long key = 0, endMs = cluster.WallMs + 20_000; cluster.WallMs < endMs; key++)
            cluster.Await($"SET filler{key:d3} {new string('v', 1_500)}").ShouldBe("+OK");
    }
}
