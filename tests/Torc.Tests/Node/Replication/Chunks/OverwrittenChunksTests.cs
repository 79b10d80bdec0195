using System.Text;
using Torc.Node.Clients.Sessions;
using Torc.Storage;
using Torc.Tests.Node.Replication.Paging;

namespace Torc.Tests.Node.Replication.Chunks;

/// <summary>The disk sizing rule holds while clients replace chunked strings as fast as they can.</summary>
public sealed class OverwrittenChunksTests
{
    /// <summary>The allowance of 1 GB for each shard, which is 16 segments.</summary>
    private const int ShardBytes = 16 * ScaledCluster.SegmentBytes;

    private ulong _values;
    private long _diskBytesMax;

    /// <summary>At full scale, the values have 40 to 400 MB.</summary>
    [Theory]
    [InlineData(160_000, 1, "SET key {0}")]
    [InlineData(800_000, 1, "SET key {0}")]
    [InlineData(1_500_000, 1, "SET key {0}")]
    [InlineData(320_000, 3, "SET key {0}")]
    [InlineData(320_000, 1, "DEL key", "SET key {0}")]
    [InlineData(320_000, 1, "SET key {0} EX 100")]
    [InlineData(320_000, 1, "SET key {0}", "EXPIRE key 100")]
    [InlineData(320_000, 1, "SET key{1} {0} PX 30")]
    [Trait("Category", "Long")]
    public void The_disk_rule_holds(int valueBytes, int nodes, params string[] commands)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged: false);

        WriteFor(cluster, 40_000, valueBytes, commands);

        _diskBytesMax.ShouldBeLessThan((long)(2.5 * valueBytes) + ShardBytes);
        ((long)_values * valueBytes).ShouldBeGreaterThan(ShardBytes);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_slow_reader_retains_only_the_value_that_it_reads(bool hasCheckpoint)
    {
        const int valueBytes = 320_000;
        LoopCluster cluster = ScaledCluster.Of(1, isPaged: false);
        string value = ChunkedCluster.Text(valueBytes, seed: 1_000);
        cluster.Await($"SET key {value}").ShouldBe("+OK");
        cluster.Elapse(3_000);
        Session reader = cluster[0].Connect();
        Queue<(int Shard, ColdRead Read)> reads = cluster[0].HeldReads = new();
        cluster[0].ReceiveFrom(reader, "GET key\r\n"u8);
        cluster.Run();
        long startMs = cluster.WallMs;
        cluster[0].HeldReads = null;
        if (hasCheckpoint) // it releases only the chunks that the reader needs last
            WriteFor(cluster, 1_000, valueBytes / 8, $"SETRANGE key {valueBytes * 7 / 8} {{0}}");

        while (reads.Count > 0)
        {
            cluster[0].HeldReads = null;
            WriteFor(cluster, 1_000, valueBytes, "SET key {0}");
            cluster[0].HeldReads = reads;
            for (int left = reads.Count; left > 0; left--)
                cluster[0].Read(0, reads.Dequeue().Read);
            cluster.Run();
        }
        cluster[0].HeldReads = null;
        cluster.Elapse(100);

        (cluster.WallMs - startMs).ShouldBeGreaterThan(15_000);
        Encoding.ASCII.GetString(reader.Output.Written).ShouldBe($"${valueBytes}\r\n{value}\r\n");
        _diskBytesMax.ShouldBeLessThan((long)(2.5 * valueBytes) + ShardBytes);
    }

    private void WriteFor(LoopCluster cluster, int milliseconds, int valueBytes, params string[] commands)
    {
        for (long endMs = cluster.WallMs + milliseconds; cluster.WallMs < endMs;)
        {
            string value = ChunkedCluster.Text(valueBytes, ++_values);
            foreach (string command in commands)
            {
                cluster[0].CallPipelined(string.Format(null, command, value, _values)).ShouldNotStartWith("-");
                do
                {
                    cluster.Elapse(40);
                    for (int node = 0; node < cluster[0].ReplicasOf("key").Length; node++)
                        _diskBytesMax = Math.Max(_diskBytesMax, cluster[node].DiskBytes());
                }
                while (!cluster[0].IsIdle);
                cluster[0].TakeOutput().ShouldNotStartWith("-");
            }
        }
    }
}
