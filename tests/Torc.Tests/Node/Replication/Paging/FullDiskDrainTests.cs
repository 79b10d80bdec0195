using System.Globalization;
using System.Text.RegularExpressions;
using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Node.Replication.Paging;

/// <summary>
/// Commands that remove elements work on a full disk, and the space that they free lets writes resume.
/// </summary>
public sealed class FullDiskDrainTests
{
    private const int CapacityBytes = 12 * ScaledCluster.SegmentBytes;
    private const int ElementBytes = 500, RetriesMax = 10;
    private const string Error = "(^| )-[A-Z]";

    private readonly SeededRandom _random = new(6);
    private int _keys = 1;

    public static TheoryData<string, bool, int> Queues()
    {
        var queues = new TheoryData<string, bool, int>();
        foreach (string kind in (string[])["list", "multi", "stream", "hash", "zset"])
        {
            queues.Add(kind, true, 1);
            queues.Add(kind, true, 3);
        }
        queues.Add("list", false, 1);
        queues.Add("hash", false, 1);
        queues.Add("stream", false, 3);
        return queues;
    }

    [Theory]
    [MemberData(nameof(Queues))]
    [Trait("Category", "Long")]
    public void Consumers_drain_the_value_that_filled_the_disk(string kind, bool isPaged, int nodes)
    {
        LoopCluster cluster = Open(nodes, isPaged);
        _keys = isPaged ? 1 : 36; // a value that is not paged is smaller than a segment
        for (int key = 0; key < _keys && kind == "stream"; key++)
            cluster.Await($"XGROUP CREATE {KeyOf(key)} group 0 MKSTREAM").ShouldBe("+OK");
        Fill(cluster, number => Add(kind, number));
        int elements = Count(cluster, kind);
        (elements * ElementBytes * (kind == "zset" ? 2 : 1)).ShouldBeGreaterThan(CapacityBytes / 2);
        long memoryBytesMax = 0;

        for (int element = 0; element < elements - 100; element++)
        {
            string reply = cluster.Await(Remove(kind, element));
            // The checkpoint of an unpaged value can take all the room for some seconds.
            for (int retries = 0; !isPaged && retries < RetriesMax && Regex.IsMatch(reply, Error); retries++)
            {
                cluster.Elapse(1_000);
                reply = cluster.Await(Remove(kind, element));
            }
            reply.ShouldNotMatch(Error, $"element {element} of {elements}: {reply}");
            memoryBytesMax = Math.Max(memoryBytesMax, cluster.StoreOf(0).LargeRows.Bytes);
            if (element % 5 == 0)
                cluster.Elapse(20);
        }
        cluster.Elapse(15_000);

        if (isPaged)
            memoryBytesMax.ShouldBeLessThan(cluster.ShardOf(0).Paging.Memory.BytesMax * 4 / 3);
        cluster[0].Node.HasFullDisk.ShouldBeFalse();
        cluster.Await(Add(kind, elements)).ShouldNotMatch(Error);
        cluster.Elapse(40); // lets the log reach the disk
        cluster.Kill(0);
        cluster.StartOn(0, cluster[0].Disks[0].CrashClone(_random, CrashOptions.Draw(_random)));
        cluster.RestartLinks(0);
        cluster.Elapse(5_000);
        Count(cluster, kind).ShouldBe(101);
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(3, 5)]
    [InlineData(1, 30)]
    [InlineData(3, 30)]
    [InlineData(1, 300)]
    [InlineData(3, 300)]
    public void Every_kind_of_removal_works_and_additions_do_not(int nodes, int elements)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged: true);
        string padding = new('p', 150);
        for (int number = 1; number <= 3 * elements; number++)
        {
            string replies = cluster.Await(
                $"RPUSH l {number}{padding}", $"SADD s {number}{padding}", $"HSET h {number} {padding}",
                $"ZADD z {number} {number}{padding}", $"XADD x {number} f {padding}", $"TS.ADD t {number} 1");
            replies.ShouldNotMatch(Error, $"element {number}: {replies}");
            cluster.Elapse(20);
        }
        cluster.Await("XGROUP CREATE x g 0", "SET text value").ShouldBe("+OK +OK");
        FillWithStrings(cluster, nodes);

        string[] removals =
        [
            "LPOP l", "RPOP l", "BLPOP l 0", "LMPOP 1 l LEFT", "LTRIM l 1 -1", $"LREM l 1 7{padding}", "HDEL h 1",
            $"SREM s 1{padding}", "SPOP s", "ZPOPMIN z", "BZPOPMAX z 0", $"ZREM z 4{padding}", "ZREMRANGEBYRANK z 0 0",
            "ZREMRANGEBYSCORE z 5 5", "XREADGROUP GROUP g c COUNT 2 STREAMS x >", "XACK x g 1-0", "XDEL x 1-0",
            "XTRIM x MINID 3", "TS.DEL t 3 3", "EXPIRE text 1000", "EXPIRE l 1000",
            "EVAL return{redis.call('lpop',KEYS[1]),redis.call('hdel',KEYS[2],2)} 2 l h",
        ];
        foreach (string removal in removals)
            cluster.Await(removal).ShouldNotMatch($"{Error}|^:0$|^.-1$", removal);
        cluster.Await("MULTI", "LPOP l", "ZPOPMIN z", "EXEC").ShouldStartWith("+OK +QUEUED +QUEUED *2 $");
        cluster.Await("LLEN l").ShouldBe($":{(3 * elements) - 8}");
        Fill(cluster, number => $"RPUSH l {Text()}");
        if (nodes == 1) // several replicas refuse single writes somewhat earlier than transactions
            cluster.Await("MULTI", "LPOP l", $"HSET h new {Text()}", "EXEC").ShouldContain("DISKFULL");
    }

    /// <summary>The last block has ten equal samples, so a gap between them makes it longer.</summary>
    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 4)]
    [InlineData(1, 32)]
    [InlineData(3, 32)]
    public void A_transaction_can_delete_samples_but_not_add_them(int nodes, int fullBlocks)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged: true);
        int samples = (128 * fullBlocks) + 10;
        for (int sample = 1; sample <= samples; sample++)
        {
            double value = sample > samples - 10 ? 1 : _random.NextDouble();
            cluster.Await($"TS.ADD t {sample}000 {value:r}").ShouldBe($":{sample}000");
            cluster.Elapse(sample % 50 == 0 ? 20 : 0);
        }
        FillWithStrings(cluster, nodes);

        if (nodes == 1) // several replicas refuse single writes somewhat earlier than transactions
        {
            Enumerable.Range(samples + 1, 20)
                .Select(sample => cluster.Await("MULTI", $"TS.ADD t {sample}000 1", "EXEC"))
                .ToList()[^1].ShouldContain("DISKFULL");
        }
        cluster.Await("MULTI", $"TS.DEL t {samples - 5}000 {samples - 5}000", "EXEC").ShouldEndWith("*1 :1");
        cluster.Await($"TS.DEL t {samples - 2}000 {samples - 2}000").ShouldBe(":1");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Unacknowledged_reads_leave_room_to_acknowledge_and_trim(bool usesTransactions)
    {
        LoopCluster cluster = ScaledCluster.Of(1, isPaged: true);
        for (int stream = 0; stream < 800; stream++)
        {
            cluster.Await($"XADD x{stream} 1 f v", $"XGROUP CREATE x{stream} g 0").ShouldNotMatch(Error);
            cluster.Elapse(stream % 50 == 0 ? 20 : 0);
        }
        FillWithStrings(cluster, 1);

        for (int stream = 0, refused = 0; refused < 3;)
        {
            string read = $"XREADGROUP GROUP g {Text()} STREAMS x{stream} >";
            string reply = cluster.Await(usesTransactions ? ["MULTI", read, "EXEC"] : [read]);
            refused = reply.Contains("DISKFULL", StringComparison.Ordinal) ? refused + 1 : 0;
            stream += refused == 0 ? 1 : 0;
            stream.ShouldBeLessThan(800);
            cluster.Elapse(refused > 0 ? 10_000 : 20);
        }

        for (int stream = 0; stream < 10; stream++)
            cluster.Await($"XACK x{stream} g 1-0", $"XTRIM x{stream} MAXLEN 0").ShouldBe(":1 :1");
    }

    [Fact]
    public void Throttled_writes_continue_during_a_long_maintenance_task()
    {
        LoopCluster cluster = ScaledCluster.Of(1, isPaged: true);
        for (int key = 0; key < 30; key++)
            cluster.Await($"RPUSH key{key} first {Text()[..300]}").ShouldBe(":2");
        FillWithStrings(cluster, 1);
        Instant later = cluster.Now with { MonotonicMicros = cluster.Now.MonotonicMicros + 10_000_000 };
        cluster.StoreOf(0).BeginMaintenance(later).ShouldNotBeNull(); // the next attempt to create a file

        for (int key = 0; key < 30; key++)
            cluster.Await($"LPOP key{key}").ShouldBe("$5 first");
    }

    private void FillWithStrings(LoopCluster cluster, int nodes)
    {
        cluster.Elapse(15_000);
        for (int node = 0; node < nodes; node++)
            cluster[node].Disks[0].CapacityBytes = cluster[node].DiskBytes();
        Fill(cluster, number => $"SET filler{number} {Text()}");
    }

    private static LoopCluster Open(int nodes, bool isPaged)
    {
        LoopCluster cluster = ScaledCluster.Of(nodes, isPaged);
        for (int node = 0; node < nodes; node++)
            cluster[node].Disks[0].CapacityBytes = CapacityBytes;
        return cluster;
    }

    /// <summary>Writes until the disk stays full.</summary>
    private static void Fill(LoopCluster cluster, Func<int, string> write)
    {
        for (int written = 0, refused = 0; refused < 3;)
        {
            cluster.Elapse(refused > 0 ? 10_000 : written % 5 == 0 ? 20 : 0);
            string reply = cluster.Await(write(written));
            refused = reply.StartsWith("-DISKFULL", StringComparison.Ordinal) ? refused + 1 : 0;
            if (refused == 0)
                reply.ShouldNotMatch(Error, reply);
            written += refused == 0 ? 1 : 0;
            written.ShouldBeLessThan(CapacityBytes / ElementBytes);
        }
    }

    private string Text() => string.Concat(Enumerable.Range(0, ElementBytes / 20).Select(_ => $"{_random.Next():d20}"));

    private string KeyOf(int number) => $"key{number % _keys}";

    private int Count(LoopCluster cluster, string kind)
    {
        string command = kind switch { "stream" => "XLEN", "hash" => "HLEN", "zset" => "ZCARD", _ => "LLEN" };
        return Enumerable.Range(0, _keys)
            .Sum(key => int.Parse(cluster.Await($"{command} {KeyOf(key)}")[1..], CultureInfo.InvariantCulture));
    }

    private string Add(string kind, int number) => kind switch
    {
        "stream" => $"XADD {KeyOf(number)} {number + 1} field {Text()}",
        "hash" => $"HSET {KeyOf(number)} field{number} {Text()}",
        "zset" => $"ZADD {KeyOf(number)} {number} {Text()}",
        _ => $"RPUSH {KeyOf(number)} {Text()}",
    };

    private string[] Remove(string kind, int number) => kind switch
    {
        "stream" =>
        [
            $"XREADGROUP GROUP group consumer COUNT 1 STREAMS {KeyOf(number)} >",
            $"XACK {KeyOf(number)} group {number + 1}-0",
            $"XTRIM {KeyOf(number)} MINID {number + 2}",
        ],
        "hash" => [$"HDEL {KeyOf(number)} field{number}"],
        "zset" => [$"ZPOPMIN {KeyOf(number)}"],
        "multi" => ["MULTI", $"LPOP {KeyOf(number)}", "EXEC"],
        _ => [$"LPOP {KeyOf(number)}"],
    };
}
