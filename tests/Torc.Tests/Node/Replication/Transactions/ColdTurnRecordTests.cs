using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Transactions;

/// <summary>
/// On a single shard, a transaction runs and commits in one step (a turn), and logs all its writes in one reused
/// record, the turn record. Tests that this fast path resumes after that record has left memory.
/// </summary>
public sealed class ColdTurnRecordTests
{
    [Fact]
    public void Transactions_return_to_a_single_turn_after_their_record_has_left_memory()
    {
        var storage = new StorageOptions
        {
            SegmentBytes = 1 << 14,
            ResidentBytesMax = 1 << 15,
            DirectoryBytesMax = 16 << 20,
            ReservedSegments = 0,
        };
        var cluster = new LoopCluster(1, shards: 1, storage: storage);
        cluster[0].CallAndWait("MSET", "a", "1", "b", "1").ShouldBe("+OK");
        for (int key = 0; key < 60; key++)
        {
            cluster[0].CallAndWait("SET", $"filler{key}", new string('f', 1_500)).ShouldBe("+OK");
            cluster.Elapse(20);
        }
        FindRecord(cluster).ShouldBe(FindOutcome.Cold);

        cluster[0].CallAndWait("MSET", "c", "1", "d", "1").ShouldBe("+OK");
        cluster[0].CallAndWait("MSET", "e", "1", "f", "1").ShouldBe("+OK");

        FindRecord(cluster).ShouldBe(FindOutcome.Found);
    }

    private static FindOutcome FindRecord(LoopCluster cluster) =>
        cluster[0].Node.Shards[0].Store.Find(new RecordKey(KeyspaceSettings.LocalId, 0, "turn"u8), null, out _, out _);
}
