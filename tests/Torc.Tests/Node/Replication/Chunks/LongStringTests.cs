using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>Tests strings that are too long for one log record, and are therefore stored in chunks.</summary>
public sealed class LongStringTests
{
    private const int Length = 5 * ChunkedCluster.RecordBytes;
    private static readonly string Value = ChunkedCluster.Text(Length);

    /// <summary>With five nodes, two are not replicas of the key.</summary>
    [Theory]
    [InlineData(1, StorageMode.Memory)]
    [InlineData(5, StorageMode.Log)]
    public void A_long_string_is_written_modified_and_read_through_any_node(int nodes, StorageMode mode)
    {
        LoopCluster cluster = ChunkedCluster.Of(nodes, mode);
        for (int node = 0; node < nodes; node++)
        {
            cluster.Ask(node, "SET", "k", $"{node}{Value}").ShouldBe("+OK");
            cluster.Ask(node, "APPEND", "k", "end").ShouldBe($":{Length + 4}");
            cluster.Ask(node, "SETRANGE", "k", "1", "!").ShouldBe($":{Length + 4}");
            cluster.Ask((node + 1) % nodes, "GET", "k").ShouldBe($"${Length + 4} {node}!{Value[1..]}end");
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("journal")]
    public void A_GET_delivers_its_reply_in_small_slices(string appended)
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.Ask(0, "SET", "k", Value).ShouldBe("+OK");
        if (appended.Length > 0)
            cluster.Ask(0, "APPEND", "k", appended).ShouldBe($":{Length + appended.Length}");

        cluster.Ask(1, "GET", "k").ShouldBe($"${Length + appended.Length} {Value}{appended}");
        cluster[1].DeliveredBytesMax.ShouldBeLessThan(Length / 2);
    }

    [Fact]
    public void A_GET_has_few_chunks_in_flight_when_latency_is_low()
    {
        LoopCluster cluster = WithValueOnDisk(out string value);
        Queue<(int Shard, ColdRead Read)> reads = cluster[0].HeldReads = new();

        cluster[0].Call("GET", "k").ShouldBeEmpty();
        int inFlightMax = 0;
        for (; reads.Count > 0; cluster[0].Read(0, reads.Dequeue().Read))
            inFlightMax = Math.Max(inFlightMax, reads.Count);

        inFlightMax.ShouldBeInRange(2, 4);
        cluster[0].TakeOutput().ShouldBe($"${value.Length} {value}");
    }

    [Fact]
    public void Chunks_read_from_disk_out_of_order_are_reassembled_correctly()
    {
        LoopCluster cluster = WithValueOnDisk(out string value);
        Queue<(int Shard, ColdRead Read)> reads = cluster[0].HeldReads = new();

        cluster[0].Call("GET", "k").ShouldBeEmpty();
        while (reads.Count > 0)
        {
            ColdRead[] latestFirst = [.. reads.Select(static held => held.Read).Reverse()];
            reads.Clear();
            Array.ForEach(latestFirst, read => cluster[0].Read(0, read));
        }

        cluster[0].TakeOutput().ShouldBe($"${value.Length} {value}");
    }

    /// <summary>Consecutive reads reuse a buffer, but overlapping reads must not share one.</summary>
    [Fact]
    public void Overlapping_GETs_return_their_own_values()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        string other = ChunkedCluster.Text(Length / 2, seed: 2);
        cluster.Ask(0, "SET", "k", Value).ShouldBe("+OK");
        cluster.Ask(0, "SET", "other", other).ShouldBe("+OK");
        cluster.Ask(0, "GET", "k").ShouldBe($"${Length} {Value}");
        cluster.Elapse(3_000);
        Queue<(int Shard, ColdRead Read)> reads = cluster[1].HeldReads = new();
        cluster[1].Call("GET", "k").ShouldBeEmpty();
        cluster[1].Read(0, reads.Dequeue().Read);

        cluster.Ask(2, "GET", "other").ShouldBe($"${other.Length} {other}");

        while (reads.Count > 0)
            cluster[1].Read(0, reads.Dequeue().Read);
        cluster[1].TakeOutput().ShouldBe($"${Length} {Value}");
    }

    [Fact]
    public void SET_variants_honor_their_options()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.Ask(0, "SET", "k", Value, "XX").ShouldBe("$-1");
        cluster.Ask(0, "SETNX", "k", Value).ShouldBe(":1");
        cluster.Ask(1, "SETNX", "k", Value).ShouldBe(":0");
        cluster.Ask(1, "SETEX", "k", "100", Value).ShouldBe("+OK");
        cluster.Ask(2, "TTL", "k").ShouldBe(":100");
        cluster.Ask(2, "SET", "k", "short").ShouldBe("+OK");
        cluster.Ask(2, "GETSET", "k", Value).ShouldBe("$5 short");
        cluster.Ask(0, "STRLEN", "k").ShouldBe($":{Length}");
    }

    [Fact]
    public void A_GET_does_not_see_later_writes_of_its_pipeline()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        cluster.Ask(0, "SET", "k", Value).ShouldBe("+OK");

        string replies = cluster[1].CallPipelined("GET k", "SETRANGE k 0 !", "GET k", "SET k short", "GET k");
        cluster.Elapse(1_000);

        $"{replies} {cluster[1].TakeOutput()}".Trim().ShouldBe($"${Length} {Value} :{Length} ${Length} !{Value[1..]} +OK $5 short");
    }

    [Fact]
    public void The_zero_padding_before_a_high_bit_offset_is_neither_sent_nor_logged()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        long sent = cluster.BytesSent;
        cluster.Ask(0, "SET", "bits", "a").ShouldBe("+OK");
        cluster.Ask(1, "SETBIT", "bits", "4000000", "1").ShouldBe(":0");
        cluster.Ask(1, "SETBIT", "bits", "8000000", "1").ShouldBe(":0");
        cluster.Ask(2, "SETBIT", "bits", "100000", "1").ShouldBe(":0");

        cluster.Ask(0, "BITCOUNT", "bits").ShouldBe(":6");
        cluster.Ask(0, "BITPOS", "bits", "1", "20000").ShouldBe(":4000000");
        (cluster.BytesSent - sent).ShouldBeLessThan(20_000);
        cluster.StoreOf(0).Statistics.AppendedBytesTotal.ShouldBeLessThan(20_000);
    }

    [Fact]
    public void Writes_at_LOCAL_QUORUM_reach_the_other_data_center()
    {
        LoopCluster cluster = ChunkedCluster.Of(6, dataCenters: 2);
        cluster.Ask(0, "TORC.CONSISTENCY", "WRITE", "LOCAL_QUORUM").ShouldBe("+OK");
        cluster.Ask(0, "SET", "k", Value).ShouldBe("+OK");
        cluster.Ask(0, "EXPIRE", "k", "100").ShouldBe(":1");
        cluster.Ask(0, "APPEND", "k", "end").ShouldBe($":{Length + 3}");

        cluster.Ask(1, "GETRANGE", "k", "-3", "-1").ShouldBe("$3 end");
        cluster.Ask(1, "TTL", "k").ShouldBe(":100");
    }

    [Fact]
    public void A_write_that_is_refused_halfway_frees_its_memory()
    {
        LoopCluster cluster = ChunkedCluster.Of(1, StorageMode.Memory, residentBytes: 1 << 20);
        cluster.Ask(0, "SET", "k", ChunkedCluster.Text(2 * Length)).ShouldStartWith("-OOM");
        cluster.Elapse(8_000);
        cluster.Ask(0, "SET", "k", Value[..100_000]).ShouldBe("+OK");
    }

    [Fact]
    public void A_transaction_with_a_value_near_the_maximum_record_size_commits_atomically()
    {
        LoopCluster cluster = ChunkedCluster.Of(3);
        int committed = 0;
        for (int length = ChunkedCluster.RecordBytes - 600; length < ChunkedCluster.RecordBytes; length += 16)
        {
            cluster[0].CallPipelined("MULTI", $"SET s {Value[..length]}", "INCR n");
            cluster.Ask(0, "EXEC").ShouldBe($"*2 +OK :{++committed}");
            cluster.Ask(0, "INCRBY", "n", "0").ShouldBe($":{committed}");
        }
        cluster.Ask(0, "STRLEN", "s").ShouldBe($":{ChunkedCluster.RecordBytes - 600 + (16 * (committed - 1))}");
    }

    [Fact]
    public void Commands_that_cannot_handle_a_long_string_fail_and_change_nothing()
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        cluster.Ask(0, "SET", "k", Value).ShouldBe("+OK");

        cluster.Ask(0, "APPEND", "k", Value).ShouldStartWith("-ERR argument too long");
        cluster.Ask(0, "SET", "k", Value + Value + Value).ShouldStartWith("-ERR argument too long");
        cluster.Ask(0, "MGET", "k", "other").ShouldBe($"*2 ${Length} {Value} $-1");
        cluster[0].Session.PipelineOrder = PipelineOrder.Key;
        cluster.Ask(0, "MGET", "k", "other").ShouldStartWith("-ERR the value is too long for this command");

        cluster.Restart();
        cluster.Ask(0, "GET", "k").ShouldBe($"${Length} {Value}");
    }

    [Fact]
    public void The_chunks_of_an_idle_string_are_only_on_disk()
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        string value = Value[..(ChunkedCluster.RecordBytes * 3 / 2)];
        cluster.Ask(0, "SET", "k", value).ShouldBe("+OK");
        cluster.Elapse(3_000);

        cluster.Ask(0, "GET", "k").ShouldBe($"${value.Length} {value}");
        cluster.StoreOf(0).Statistics.ColdReadsTotal.ShouldBeGreaterThanOrEqualTo(cluster.ChunksOf(0));
    }

    private static LoopCluster WithValueOnDisk(out string value)
    {
        LoopCluster cluster = ChunkedCluster.Of(1);
        value = Value[..(ChunkedCluster.RecordBytes * 3 / 2)];
        cluster.Ask(0, "SET", "k", value).ShouldBe("+OK");
        cluster.Elapse(3_000);
        return cluster;
    }
}
