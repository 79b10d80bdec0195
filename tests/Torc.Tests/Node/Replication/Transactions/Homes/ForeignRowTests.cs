using Torc.Base;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Rows;
using Torc.Simulator.Cluster;
using Torc.Storage;
using static Torc.Tests.Node.Replication.Transactions.Homes.HomeCluster;

namespace Torc.Tests.Node.Replication.Transactions.Homes;

/// <summary>
/// Tests how a transaction gets the rows of other shards and nodes: by reading another shard's memory under its mutex,
/// by a Fetch message, or from a mirror (a cached copy). None of these may fall back to holds (key locks), which send
/// Paxos Promise messages. The home is the node that runs the transactions on a set of contended keys.
/// </summary>
public sealed class ForeignRowTests
{
    private const string Keys = "a b c d e f g h";

    private static readonly string IncrementAll = Eval(
        "local sum = 0 for _, key in ipairs(KEYS) do sum = sum + redis.call('INCR', key) end return sum",
        Keys.Split(' '));

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, true)]
    public void A_shard_reads_rows_of_another_shard_directly_unless_that_shard_is_busy(int busyOneIn, bool fetches)
    {
        var cluster = new HomeCluster(nodes: 3, shards: 4);
        cluster.Home.Node.ShardLocks = new SimulatedShardLocks(new SeededRandom(1), busyOneIn);

        cluster.Run(cluster.Home, IncrementAll).ShouldBe(":8");
        cluster.Run(cluster.Home, IncrementAll).ShouldBe(":16");

        (cluster.Count(PeerMessageKind.Fetch) > 0).ShouldBe(fetches);
        cluster.Count(PeerMessageKind.Promise).ShouldBe(0);
    }

    [Fact]
    public void A_direct_read_does_not_see_flushed_rows()
    {
        var cluster = new HomeCluster(nodes: 3, shards: 4);
        cluster.Run(cluster.Home, "MSET a 5 b 5 c 5 d 5", "FLUSHDB").ShouldBe("+OK +OK");

        cluster.Run(cluster.Home, $"EXISTS {Keys}").ShouldBe(":0");
        cluster.Run(cluster.Home, IncrementAll).ShouldBe(":8");

        cluster.Count(PeerMessageKind.Promise).ShouldBe(0);
        cluster.Run(cluster.Replica, IncrementAll).ShouldBe(":16");
    }

    [Fact]
    public void A_home_mirrors_a_large_list_of_other_nodes_and_follows_their_changes()
    {
        const int Elements = 500;
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 20,
            Mode = StorageMode.Memory,
            LargeRows = new LargeCollections(rowBytesMin: 300),
        };
        var cluster = new HomeCluster(nodes: 6, storage: storage);
        string far = Enumerable.Range(0, 100).Select(static number => $"list{number}")
            .First(key => !cluster.Home.ReplicasOf(key).Contains((ushort)cluster.Home.Index));
        string elements = string.Join(' ', Enumerable.Range(0, Elements).Select(static number => $"item-{number:D4}"));
        cluster.Run(cluster.Home, $"RPUSH {far} {elements}", $"RPUSH {Tag} {elements}");
        cluster.Loop.RouteTo(Tag, isBusy: true, Tag, far);
        cluster.Run(cluster.Outsider, $"LMOVE {far} {Tag} LEFT LEFT").ShouldBe("$9 item-0000");
        cluster.Messages.Clear();

        for (int move = 1; move < 20; move++)
        {
            cluster.Run(cluster.Loop[move % 6], $"LSET {far} 0 next-{move:D4}").ShouldBe("+OK");
            cluster.Run(cluster.Outsider, $"LMOVE {far} {Tag} LEFT LEFT").ShouldBe($"$9 next-{move:D4}");
        }

        cluster.BodiesOf(PeerMessageKind.FetchReply).Max(static body => body.Length).ShouldBeLessThan(Elements);
        cluster.Nodes.SelectMany(static node => node.Node.Shards).Sum(static shard => shard.WriteCounts.Holds)
            .ShouldBe(0);
        cluster.Run(cluster.Home, $"LLEN {far}", $"LLEN {Tag}").ShouldBe(":480 :520");
    }
}
