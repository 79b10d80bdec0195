using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Chunks;
using Torc.Tests.Node.Replication.Eviction;
using Torc.Tests.Node.Replication.Transactions;

namespace Torc.Tests.Node.Replication.HotKeys;

/// <summary>
/// Queued writes to a hot key are merged into one write (a group). Tests that, when memory or disk is full, each
/// command is refused exactly as if it had run alone.
/// </summary>
public sealed class RefusedWriteTests
{
    private static readonly string Large = new('v', 5_000);

    [Theory]
    [InlineData(StorageMode.Memory)]
    [InlineData(StorageMode.Log)]
    public void Every_write_of_a_refused_group_is_refused(StorageMode mode)
    {
        LoopCluster cluster = FullClusterWithHotKey(mode);

        for (int node = 0; node < 3; node++)
        {
            Codes(cluster.Pipeline(node, $"SET k {Large}|SETEX k 100 {Large}|PSETEX k 100000 {Large}|GET k"))
                .ShouldBe([.. FullCluster.RefusalOf(mode).Trim().Times(3), "$1"]);
        }
    }

    [Fact]
    public void Every_increment_of_a_refused_group_is_refused()
    {
        LoopCluster cluster = FullClusterWithHotKey(StorageMode.Log);

        Codes(cluster.Pipeline(0, "INCR k|INCRBY k 5|DECR k|GET k")).ShouldBe([.. "-DISKFULL".Times(3), "$1"]);
    }

    [Fact]
    public void A_write_that_does_not_fit_is_refused_although_a_shorter_one_replaces_it()
    {
        LoopCluster cluster = FullClusterWithHotKey(StorageMode.Memory);

        Codes(cluster.Pipeline(0, $"SET k {Large}|GET k|SET k 1|GET k")).ShouldBe(["-OOM", "$1", "+OK", "$1"]);
    }

    /// <summary>
    /// Part of the memory limit is reserved for commands that shrink data, such as RPOP. An RPUSH must not get to use
    /// that reserve by being merged with them.
    /// </summary>
    [Fact]
    public void A_push_that_does_not_fit_is_refused_although_it_is_written_with_a_pop()
    {
        var cluster = new LoopCluster(3, shards: 1);
        int coordinator = cluster[0].ReplicasOf("list")[0];
        cluster.Ask(coordinator, "SET", "filler", new string('f', 400_000)).ShouldBe("+OK");
        cluster.Ask(coordinator, "RPUSH", "list", Large, "b", "c", "d").ShouldBe(":4");
        for (int node = 0; node < 3; node++)
            cluster[node].SetMemoryLimit(cluster.StoreOf(node).Cache.UsedBytes * 8 / 7 + 1_000);
        cluster.Elapse(20);

        string replies = cluster.Pipeline(coordinator, $"RPOP list|RPOP list|RPUSH list {new string('x', 4_000)}");

        Codes(replies).ShouldBe(["$1", "$1", "-OOM"]);
    }

    private static LoopCluster FullClusterWithHotKey(StorageMode mode)
    {
        LoopCluster cluster = FullCluster.Open(3, mode, shards: 1, new NodeOptions { HotKeys = HotCluster.Eager });
        for (int node = 0; node < 3; node++)
            cluster.MakeHot(cluster[node], "SET k 0");
        cluster.Fill();
        if (mode == StorageMode.Log)
        {
            for (int key = 0; cluster.Ask(0, "SET", $"{key}", "") == "+OK"; key++)
                key.ShouldBeLessThan(5_000);
        }
        return cluster;
    }

    private static string[] Codes(string replies) =>
        [.. replies.Split(' ').Where(static word => word.Length > 0 && word[0] is '+' or '-' or '$' or ':')];
}
