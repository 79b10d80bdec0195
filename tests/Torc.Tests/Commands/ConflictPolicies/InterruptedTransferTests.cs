using Torc.Node;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Rows;
using Torc.Storage;
using Torc.Tests.Commands.Indexes;
using Torc.Tests.Node;

namespace Torc.Tests.Commands.ConflictPolicies;

/// <summary>
/// Two data centers have written the same large hash concurrently, and the west's later write wins. The network between
/// them fails while the east is still fetching the chunks of the winning value.
/// </summary>
public sealed class InterruptedTransferTests
{
    private static readonly int[] East = [0, 2, 4], West = [1, 3, 5];

    private readonly IndexedCluster _cluster = new(
        6, partitions: 1, shards: 1, dataCenters: 2,
        options: new NodeOptions { ChunkedRowBytesMin = 400, ChunkBytes = 200 },
        storage: new StorageOptions { SegmentBytes = 1 << 18, LargeRows = new LargeCollections(200) });

    private LoopCluster Loop => _cluster.Loop;

    /// <summary>
    /// The argument is the eastern node whose fetch finishes before the network fails, or -1 for none.
    /// </summary>
    [Theory]
    [InlineData(-1)]
    [InlineData(0)]
    [InlineData(2)]
    [InlineData(4)]
    public void A_local_write_does_not_wait_for_chunks_from_another_data_center(int finished)
    {
        _cluster.Ask(0, "TORC.CLUSTER POLICY 0 active-active").ShouldBe("+OK");
        StartTransfers();
        ForEachLink(East.Where(node => node == finished), Loop.Heal);
        Loop.Elapse(60);
        ForEachLink(East, Loop.Cut);
        East.Where(IsFetching).ShouldBe(East.Where(node => node != finished));

        string reply = _cluster[0].Call("HSET", "k", "last", "east");
        Loop.Elapse(200);

        (reply + _cluster[0].TakeOutput()).ShouldBe(":1");
        ForEachLink(East, Loop.Heal);
        Loop.Elapse(2_000);
        foreach (int node in East.Concat(West))
            _cluster.Ask(node, "HGET k last").ShouldBe("$4 east");
    }

    private static void ForEachLink(IEnumerable<int> eastern, Action<int, int> action)
    {
        foreach (int east in eastern)
        {
            foreach (int west in West)
            {
                action(east, west);
                action(west, east);
            }
        }
    }

    private bool IsFetching(int node) =>
        _cluster[node].Node.Shards[0].Chunks.Owners.Any(static owner => owner.IsRunning<ChunkFetch>());

    /// <summary>
    /// Creates the conflict, and cuts each eastern node off from the west as soon as it starts to fetch the chunks.
    /// </summary>
    private void StartTransfers()
    {
        ForEachLink(East, Loop.Cut);
        for (int node = 0; node < 2; node++)
        {
            for (int field = 0; field < 20; field++)
                _cluster.Ask(node, $"HSET k field-{field} value-{field}-of-the-site-of-node-{node}").ShouldBe(":1");
            Loop.Elapse(40);
        }
        ForEachLink(East, Loop.DropFrames);
        _cluster.Ask(1, "HSET k winner west").ShouldBe(":1");
        ForEachLink(East, Loop.Heal);
        while (Loop.RunOnce())
            ForEachLink(East.Where(IsFetching), Loop.Cut);
        Loop.Elapse(20);
    }
}
