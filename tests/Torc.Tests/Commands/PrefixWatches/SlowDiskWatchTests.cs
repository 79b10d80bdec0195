using Torc.Storage;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Commands.PrefixWatches;

/// <summary>TORC.WATCH on a partition whose values take longer to read from disk than one call may wait.</summary>
public sealed class SlowDiskWatchTests
{
    private const int Keys = 80, MsPerRead = 200;

    private readonly LoopCluster _cluster = new(
        1, partitions: 1, shards: 1, storage: new() { SegmentBytes = 1 << 20, Mode = StorageMode.Log });

    [Fact]
    public void A_retry_continues_after_a_timeout_and_rereads_the_keys_that_have_changed_or_expired()
    {
        string padding = new('x', 4_000);
        _cluster.Ask(0, "HSET", "c:22-hash", "lasting", padding, "expiring", "1").ShouldBe(":2");
        _cluster.Ask(0, "HEXPIRE", "c:22-hash", "15", "FIELDS", "1", "expiring").ShouldBe("*1 :1");
        for (int key = 0; key < Keys; key++)
            _cluster.Ask(0, "SET", $"c:{key:D2}", $"old{key:D2}{padding}").ShouldBe("+OK");
        _cluster.Ask(0, "TORC.WATCH", "c:").ShouldStartWith("*8"); // builds the prefix index
        _cluster[0].Node.Shards[0].Eviction.BytesMax = 1;
        _cluster.Elapse(2_000);
        WatchSlowly().ShouldStartWith("-TIMEOUT");
        _cluster.Ask(0, "SET", "c:20", "new").ShouldBe("+OK");
        _cluster.Ask(0, "DEL", "c:21").ShouldBe(":1");

        string reply = WatchSlowly();

        reply.ShouldContain("new");
        reply.ShouldContain("lasting");
        reply.ShouldNotContain("expiring");
        Enumerable.Range(0, Keys).Where(key => !reply.Contains($"old{key:D2}", StringComparison.Ordinal))
            .ShouldBe([20, 21]);
    }

    private string WatchSlowly()
    {
        Queue<(int Shard, ColdRead Read)> held = _cluster[0].HeldReads = new();
        _cluster[0].Receive("TORC.WATCH c: WAIT 0\r\n"u8.ToArray());
        for (int step = 0; step < Keys; step++)
        {
            _cluster.Elapse(MsPerRead);
            if (held.TryDequeue(out (int Shard, ColdRead Read) next))
                _cluster[0].Read(next.Shard, next.Read);
        }
        _cluster[0].HeldReads = null;
        return _cluster[0].TakeOutput();
    }
}
