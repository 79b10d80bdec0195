using Torc.Core.Maps;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>
/// Tests a value that fills its log record and cannot be split into chunks, because it has a very long key, or a field
/// TTL in an older cluster. One replica has missed the last write, and has since promised to reject it, so the row must
/// be rewritten.
/// </summary>
public sealed class FullRecordTests
{
    private const int StaleNode = 2;

    private static readonly string LongKey = new('k', ChunkedCluster.RecordBytes / 8);

    private LoopCluster _cluster = ChunkedCluster.Of(3);

    public static MatrixTheoryData<bool, int> Cases { get; } = new([false, true], [0, StaleNode]);

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_read_returns_the_last_write(bool hasLongKey, int node)
    {
        string key = Fill(hasLongKey, node);

        _cluster.Ask(node, "HGET", key, "state").ShouldBe("$3 new");
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void A_transaction_reads_the_last_write(bool hasLongKey, int node)
    {
        string key = Fill(hasLongKey, node);

        _cluster[node].CallPipelined("MULTI", $"HGET {key} state", "INCR other");

        _cluster.Ask(node, "EXEC").ShouldBe("*2 $3 new :1");
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public void Repair_updates_the_stale_replica(bool hasLongKey, int node)
    {
        string key = Fill(hasLongKey, node);

        _cluster.Elapse(60_000);

        _cluster.Ask(StaleNode, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        _cluster.Ask(StaleNode, "HGET", key, "state").ShouldBe("$3 new");
    }

    [Fact]
    public void Repair_updates_a_string_that_has_no_byte_left_for_a_rewrite()
    {
        int length = LongestAccepted("SET", LongKey);
        WriteWithoutStaleNode("SET", LongKey, new string('y', length)).ShouldBe("+OK");
        LeavePromises(StaleNode, "EXPIRE", LongKey, "1000");
        _cluster.Ask(StaleNode, "TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        _cluster.Ask(StaleNode, "GETRANGE", LongKey, "0", "0").ShouldBe("$1 x");

        _cluster.Elapse(120_000);

        _cluster.Ask(StaleNode, "GETRANGE", LongKey, "0", "0").ShouldBe("$1 y");
    }

    /// <summary>Creates the hash, and returns its key.</summary>
    private string Fill(bool hasLongKey, int node)
    {
        string key = hasLongKey ? LongKey : "k";
        if (!hasLongKey)
            _cluster = ChunkedCluster.Of(3, levelMax: ClusterLevel.IndexedFieldTtls - 1);
        _cluster.Ask(0, "HSET", key, "state", "old").ShouldBe(":1");
        if (!hasLongKey)
            _cluster.Ask(0, "HEXPIRE", key, "1000", "FIELDS", "1", "state").ShouldBe("*1 :1");
        LongestAccepted("HSET", key, "filler").ShouldBeGreaterThan(ChunkedCluster.RecordBytes / 2);
        WriteWithoutStaleNode("HSETEX", key, "KEEPTTL", "FIELDS", "1", "state", "new").ShouldBe(":1");
        LeavePromises(node, "HSETNX", key, "more", new string('x', 1_000));
        return key;
    }

    /// <summary>Writes the longest value that the command accepts, and returns its length.</summary>
    private int LongestAccepted(params string[] command)
    {
        int length = 0;
        for (int step = ChunkedCluster.RecordBytes / 2; step > 0; step /= 2)
            length += _cluster.Ask(0, [.. command, new string('x', length + step)]).StartsWith('-') ? 0 : step;
        return length;
    }

    private string WriteWithoutStaleNode(params string[] command)
    {
        _cluster.Elapse(200); // a cluster that has just formed may deliver the write after all
        _cluster.Cut(0, StaleNode);
        string reply = _cluster.Ask(0, command);
        _cluster.DropFrames(0, StaleNode);
        _cluster.Heal(0, StaleNode);
        return reply;
    }

    /// <summary>Sets the node's connection to the level ALL, and sends a write that fails after its read.</summary>
    private void LeavePromises(int node, params string[] command)
    {
        _cluster[node].CallPipelined("TORC.CONSISTENCY READ ALL", "TORC.CONSISTENCY WRITE ALL").ShouldBe("+OK +OK");
        _cluster.Ask(node, command).ShouldContain($"({ChunkedCluster.RecordBytes} with a very long key, or field");
    }
}
