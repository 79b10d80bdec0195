using Torc.Storage;
using Torc.Tests.Node;

namespace Torc.Tests.Commands;

/// <summary>Tests OBJECT IDLETIME, the time since a key was last accessed.</summary>
public sealed class IdleTimeTests
{
    public static TheoryData<int, StorageMode> Clusters => new()
    {
        { 1, StorageMode.Memory },
        { 1, StorageMode.Log },
        { 3, StorageMode.Log },
    };

    [Theory]
    [MemberData(nameof(Clusters))]
    public void Reads_reset_the_idle_time_but_metadata_commands_do_not(int nodes, StorageMode mode)
    {
        var cluster = new LoopCluster(nodes, partitions: 2, shards: 1, storage: new StorageOptions { SegmentBytes = 1 << 16, Mode = mode });
        LoopNode node = cluster[0];
        node.CallAndWait("MSET", "key", "value", "other", "value").ShouldBe("+OK");
        cluster.Elapse(5_000);
        ExpectIdle(node, "key", 5);
        foreach (string metadataCommand in (string[])["EXISTS key", "TYPE key", "TTL key", "OBJECT ENCODING key"])
            node.CallAndWait(metadataCommand.Split(' '));
        ExpectIdle(node, "key", 5);

        foreach (string readCommand in (string[])["GET key", "TOUCH key", "TOUCH other key", "MGET other key", "STRLEN key"])
        {
            node.CallAndWait(readCommand.Split(' '));
            ExpectIdle(node, "key", 0);
            cluster.Elapse(3_000);
            ExpectIdle(node, "key", 3);
        }

        node.CallAndWait("CLIENT", "NO-TOUCH", "ON").ShouldBe("+OK");
        node.CallAndWait("GET", "key").ShouldBe("$5 value");
        ExpectIdle(node, "key", 3);
        node.CallAndWait("TOUCH", "key").ShouldBe(":1");
        ExpectIdle(node, "key", 0);
        node.CallAndWait("GET", "other").ShouldBe("$5 value");
    }

    [Theory]
    [InlineData(1, 1)]
    [InlineData(1, 2)]
    [InlineData(3, 2)]
    public void TOUCH_in_a_script_resets_the_idle_time_on_every_shard(int nodes, int shards)
    {
        const string script = "redis.call('touch', unpack(KEYS)) return redis.call('ttl', 'z')";
        var cluster = new LoopCluster(nodes, shards: shards);
        LoopNode node = cluster[0];
        string[] keys = [.. Enumerable.Range(0, 100).Select(static i => $"key{i}").DistinctBy(node.ShardOf)];
        keys.Length.ShouldBe(shards);
        node.CallPipelined(["SELECT 3", "SET z 1", .. keys.Select(static key => $"SET {key} 1")]);
        cluster.Elapse(4_000);

        node.CallAndWait(["EVAL", script, $"{shards}", .. keys]).ShouldBe(":-1");

        foreach (string key in keys)
            ExpectIdle(node, key, 0);
        ExpectIdle(node, "z", 4);
    }

    /// <summary>Asserts the key's idle time, with a tolerance of one second.</summary>
    private static void ExpectIdle(LoopNode node, string key, int seconds) =>
        int.Parse(
            node.CallAndWait("OBJECT", "IDLETIME", key).AsSpan(1),
            System.Globalization.CultureInfo.InvariantCulture)
            .ShouldBeInRange(seconds - 1, seconds + 1);
}
