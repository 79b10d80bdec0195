using System.Globalization;
using Torc.Core.Feeds;
using Torc.Core.Maps;
using Torc.Node.Replication.Rows;
using Torc.Protocols.Resp;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;

namespace Torc.Tests.Node.Feeds.Capture;

/// <summary>Long transactions and large values that work without a change feed also work with one.</summary>
public sealed class LargeWriteTests
{
    [Theory]
    [InlineData(1, "QUORUM", "PFADD k @", "PFADD k #", 1_000)]
    [InlineData(3, "QUORUM", "PFADD k @", "PFADD k #", 1_000)]
    [InlineData(3, "QUORUM", "SETBIT k 999999 1", "SETBIT k # 1", 40)]
    [InlineData(3, "ALL", "SETBIT k 999999 1", "SETBIT k # 1", 400)]
    [InlineData(3, "ALL", "JSON.SET k $ {\"n\":0,\"text\":\"~\"}", "JSON.NUMINCRBY k $.n 1", 100)]
    public void A_long_transaction_leaves_out_values_but_no_entry(
        int nodes, string level, string first, string command, int count)
    {
        FeedClient client = Start(nodes, FeedValues.New);
        first = first.Replace("~", new string('x', 50_000))
            .Replace("@", string.Join(' ', Enumerable.Range(-3_000, 3_000)));
        client.Run($"TORC.CONSISTENCY WRITE {level}", first);
        client.Read();
        long sentBefore = client.Cluster.BytesSent;

        string[] commands = [.. Enumerable.Range(1, count).Select(number => command.Replace("#", $"{number}"))];
        RespValue results = client.Pipeline(((string[])["MULTI", .. commands, "EXEC"]).Select(Words))[^1];

        results.Items.Count.ShouldBe(count, FeedClient.Text(results));
        (client.Cluster.BytesSent - sentBefore).ShouldBeLessThan(30_000_000);
        List<ReadEntry> entries = client.Read();
        entries.Count.ShouldBe(command.StartsWith("PF") ? results.Items.Sum(static r => (int)r.Integer) : count);
        entries[0]["new"].ShouldNotBeNull();
        entries.SkipWhile(static entry => entry["new"] is not null).ShouldNotBeEmpty();
        entries.SkipWhile(static entry => entry["new"] is not null).ShouldAllBe(static e => e["truncated"] == "1");
    }

    [Theory]
    [InlineData(1, "QUORUM")]
    [InlineData(3, "QUORUM")]
    [InlineData(3, "ALL")]
    public void Changes_that_find_no_room_share_the_last_entry(int nodes, string level)
    {
        FeedClient client = Start(nodes, FeedValues.New, segmentBytes: 1 << 20);
        client.Cluster.AddFeed("g", "k");
        const string script = "for i = 1, 3000 do redis.call('INCR', KEYS[1]) end redis.call('EXPIRE', KEYS[1], 999)";
        client.Run($"TORC.CONSISTENCY WRITE {level}");

        client.Pipeline(Enumerable.Repeat<string[]>(["EVAL", script, "1", "k"], 2)).ShouldAllBe(static r => r.IsNull);

        client.Run("GET k").ShouldBe("6000");
        foreach (string feed in (string[])["f", "g"])
        {
            List<ReadEntry> entries = client.Read(feed);
            entries.Sum(static entry => int.Parse(entry["combined"] ?? "1", CultureInfo.InvariantCulture))
                .ShouldBe(6_002);
            entries.Count(static entry => entry["combined"] is not null).ShouldBe(2);
            string values = feed == "f" ? " truncated=1" : "";
            $"{entries[^1]}".ShouldMatch($@"^k expire string expires combined=\d+{values}$");
            entries.Select(static entry => entry["version"]).ShouldBeUnique();
        }
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(3, 100)]
    [InlineData(1, 100_000)]
    [InlineData(4, 100_000)]
    [InlineData(1, 400_000)] // the string is already in chunks
    public void A_string_grows_far_beyond_the_record_size(int nodes, int bytesBefore)
    {
        FeedClient client = Start(nodes, FeedValues.Both, segmentBytes: 1 << 20, StorageMode.Log);
        if (bytesBefore > 0)
            client.Run($"SET k {new string('x', bytesBefore)} EX 999", "APPEND k y");
        client.Read();
        long sentBefore = client.Cluster.BytesSent;

        client.Run("SETBIT k 80000000 1").ShouldBe("0");
        client.Node = nodes - 1;
        client.Run("TORC.REQUEST a SETRANGE k 20000000 end", "SETBIT k 80000001 1").ShouldBe("20000003 0");

        (client.Cluster.BytesSent - sentBefore).ShouldBeLessThan(3_000_000);
        client.Read().Select(static entry => $"{entry["event"]} {entry["truncated"]}")
            .ShouldBe(["setbit 1", "setrange 1", "setbit 1"]);
        if (nodes > 1)
            client.Cluster.Kill(client.Cluster[0].ReplicasOf("k").First(node => node != client.Node));
        client.Run("BITCOUNT k 1000000 19999999", "GETRANGE k -3 -1").ShouldBe("2 end");
        client.Run($"GETRANGE k {bytesBefore} {bytesBefore}").ShouldBe(bytesBefore > 0 ? "y" : "\0");
        (client.Call("TTL", "k").Integer > 0).ShouldBe(bytesBefore > 0);
    }

    [Fact]
    public void An_older_cluster_is_not_asked_to_extend_a_large_string()
    {
        FeedClient client = Start(nodes: 3, FeedValues.New, 1 << 20, StorageMode.Log, ClusterLevel.Feeds);
        client.Run("SETBIT k 80000000 1").ShouldBe("0");

        client.Run("SETBIT k 160000000 1").ShouldStartWith("ERR string exceeds");
    }

    [Fact]
    public void Deleting_many_long_values_does_not_fetch_them_for_a_feed_without_old_values()
    {
        FeedClient client = Start(nodes: 3, FeedValues.New);
        string[] keys = [.. Enumerable.Range(0, 40).Select(static number => $"k{number}")];
        Array.ForEach(keys, key => client.Run($"SET {key} {new string('x', 100_000)}"));
        client.Read();
        client.Cluster[0].Node.TransactionMemory.BytesMax = 16_000_000;

        client.Run("TORC.CONSISTENCY WRITE ALL", $"DEL {string.Join(' ', keys)}").ShouldBe("OK 40");

        client.Read().Select(static entry => $"{entry}").ShouldBe(keys.Select(static key => $"{key} del none"), true);
    }

    private static string[] Words(string command) => command.Split(' ');

    private static FeedClient Start(
        int nodes, FeedValues values, int segmentBytes = 16 << 20, StorageMode mode = StorageMode.Memory,
        byte level = ClusterLevel.Newest)
    {
        var storage = new StorageOptions
        {
            SegmentBytes = segmentBytes,
            Mode = mode,
            LargeRows = new LargeCollections(),
        };
        var client = new FeedClient(new IndexedCluster(nodes, partitions: 4, shards: 1, storage, levelMax: level));
        client.Cluster.AddFeed("f", "k", values);
        return client;
    }
}
