using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using Torc.Storage;

namespace Torc.Tests.Hosting.Shards;

public sealed class ColdReadersTests
{
    private const int Fillers = 60, Samples = 4;
    private const int FillerBytes = 1 << 20;
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(60);

    /// <summary>
    /// Covers both paths: a small record may be read inline from the page cache, and a large record always goes to a
    /// reader thread.
    /// </summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Records_evicted_from_memory_are_read_from_disk(bool onLoop)
    {
        using var shard = new HostedShard(Durability.EverySecond, onLoop: onLoop, residentBytesMax: 4 * HostedShard.SegmentBytes);
        (IDuplexPipe client, _, _) = shard.Connect(outputBytesMax: 4 * FillerBytes);
        for (int i = 0; i < Samples; i++)
            await AssertReply(client, $"SET small{i} value\r\n", "+OK\r\n");
        string filler = new('f', FillerBytes);
        for (int i = 0; i < Fillers; i++)
            await AssertReply(client, $"*3\r\n$3\r\nSET\r\n$3\r\n{100 + i}\r\n${FillerBytes}\r\n{filler}\r\n", "+OK\r\n");
        SpinWait.SpinUntil(() => StatisticsOf(shard).EvictedSegmentsTotal >= 2, MaxWait).ShouldBeTrue();

        (await ColdReadsOf(static i => $"GET small{i}\r\n", "$5\r\nvalue\r\n")).ShouldBe(1);
        (await ColdReadsOf(static i => $"GET {100 + i}\r\n", $"${FillerBytes}\r\n{filler}\r\n")).ShouldBe(1);
        (await ColdReadsOf(static i => $"APPEND small{i} s\r\n", ":6\r\n"))
            .ShouldBe(1, "an update reads the record only once");

        // Returns the lowest count of several keys, because the counter includes the node's background reads.
        async Task<long> ColdReadsOf(Func<int, string> command, string reply)
        {
            long fewest = long.MaxValue;
            for (int i = 0; i < Samples; i++)
            {
                long before = StatisticsOf(shard).ColdReadsTotal;
                await AssertReply(client, command(i), reply);
                fewest = Math.Min(fewest, StatisticsOf(shard).ColdReadsTotal - before);
            }
            return fewest;
        }
    }

    private static StoreStatistics StatisticsOf(HostedShard shard)
    {
        lock (shard.Host.Gate)
            return shard.Host.Store.Statistics;
    }

    private static async Task AssertReply(IDuplexPipe client, string command, string reply)
    {
        await client.Output.WriteAsync(Encoding.ASCII.GetBytes(command));
        ReadResult read = await client.Input.ReadAtLeastAsync(reply.Length).AsTask().WaitAsync(MaxWait);
        Encoding.ASCII.GetString(read.Buffer.ToArray()).ShouldBe(reply);
        client.Input.AdvanceTo(read.Buffer.End);
    }
}
