using Torc.Base;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>A collection that keeps its size while it is written to takes a bounded amount of disk space.</summary>
public sealed class CappedCollectionTests
{
    private const int Elements = 500, ElementBytes = 500, PipelineLength = 20;

    /// <summary>The allowance of 1 GB for each shard, which is 16 segments.</summary>
    private const int ShardBytes = 16 * ScaledCluster.SegmentBytes;

    private readonly SeededRandom _random = new(87);

    public static TheoryData<string, bool, int> Loads()
    {
        var loads = new TheoryData<string, bool, int>();
        foreach (bool isPaged in (bool[])[false, true])
        {
            foreach (string kind in (string[])["list", "stream", "zset", "hash", "series"])
                loads.Add(kind, isPaged, 1);
            loads.Add("list", isPaged, 3);
        }
        return loads;
    }

    /// <summary>Of three nodes, one is down.</summary>
    [Theory]
    [MemberData(nameof(Loads))]
    [Trait("Category", "Long")]
    public void The_disk_levels_off_while_the_writes_last(string kind, bool isPaged, int nodes)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged);
        if (nodes > 1)
            cluster.Kill(2);
        long diskBytesMax = 0;

        for (int written = 0; cluster.StoreOf(0).Statistics.AppendedBytesTotal < 6 * ShardBytes;)
        {
            string[] commands = [.. Enumerable.Range(written, PipelineLength).SelectMany(next => Write(kind, next))];
            string replies = cluster.Await(commands);
            replies.ShouldNotMatch("(^| )-[A-Z]", replies);
            written += PipelineLength;
            cluster.Elapse(20);
            diskBytesMax = Math.Max(diskBytesMax, Math.Max(cluster[0].DiskBytes(), cluster[nodes / 2].DiskBytes()));
        }

        cluster.RowOf(0, "key")!.IsPaged.ShouldBe(isPaged);
        long dataBytes = cluster.RowOf(0, "key")!.Length * (kind == "zset" ? 2 : 1);
        diskBytesMax.ShouldBeLessThan((long)(2.5 * dataBytes) + ShardBytes);
    }

    /// <summary>The elements are in memory as pages, so the log's copy of them is not needed there.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Full_segments_leave_memory_while_the_writes_last(bool isPaged)
    {
        LoopCluster cluster = ScaledCluster.Of(1, isPaged);

        for (int written = 0; written < 8 * Elements; written += PipelineLength)
        {
            cluster.Await([.. Enumerable.Range(written, PipelineLength).SelectMany(next => Write("stream", next))]);
            cluster.Elapse(40);

            // The active segment, the next one, and one that has just been sealed.
            cluster.StoreOf(0).Statistics.SegmentsResident.ShouldBeLessThanOrEqualTo(3);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void One_trim_frees_the_space_of_a_list(bool isPaged)
    {
        LoopCluster cluster = ScaledCluster.Of(1, isPaged);
        for (int element = 0; element < Elements; element++)
            cluster.Await($"RPUSH key {Text()}");
        cluster.Elapse(120_000);

        cluster.Await($"LTRIM key 0 {Elements / 2}").ShouldBe("+OK");
        cluster.Elapse(15_000);

        long storedBytes = Enumerable.Range(251, 2).Sum(keyspace =>
            cluster.StoreOf(0).Counts((byte)keyspace, (ushort)cluster[0].PartitionOf("key")).Bytes);
        storedBytes.ShouldBeLessThan(Elements * ElementBytes * 6 / 10);
    }

    /// <summary>The value is 8 MB at full scale. It fits into one record, so no chunks are kept for readers.</summary>
    [Fact]
    public void Overwrites_of_a_value_that_fits_into_a_record_are_not_slowed_down()
    {
        const int valueBytes = 64 * ElementBytes, seconds = 15;
        LoopCluster cluster = ScaledCluster.Of(1, isPaged: false);
        long start = cluster.Now.MonotonicMicros, writtenBytes = 0, diskBytesMax = 0;

        for (; cluster.Now.MonotonicMicros - start < seconds * 1_000_000L; writtenBytes += valueBytes)
        {
            string value = string.Concat(Enumerable.Range(0, valueBytes / ElementBytes).Select(_ => Text()));
            cluster.Await($"SET key {value}").ShouldBe("+OK");
            cluster.Elapse(40);
            diskBytesMax = Math.Max(diskBytesMax, cluster[0].DiskBytes());
        }

        diskBytesMax.ShouldBeLessThan((long)(2.5 * valueBytes) + ShardBytes);
        (writtenBytes / seconds).ShouldBeGreaterThan(ScaledCluster.SegmentBytes * 3);
    }

    private string Text() => string.Concat(Enumerable.Range(0, ElementBytes / 20).Select(_ => $"{_random.Next():d20}"));

    private string[] Write(string kind, int number) => kind switch
    {
        "list" => ["MULTI", $"LPUSH key {Text()}", $"LTRIM key 0 {Elements - 1}", "EXEC"],
        "stream" => [$"XADD key MAXLEN {Elements} * field {Text()}"],
        "zset" => [$"ZADD key {number} {Text()}", $"ZREMRANGEBYSCORE key 0 {number - Elements}"],
        "hash" => [$"HSET key field{_random.Below(Elements)} {Text()}"],
        _ => [$"TS.ADD key {number + 1} {_random.NextDouble():r} RETENTION {20 * Elements}"],
    };
}
