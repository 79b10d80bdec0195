using Torc.Base;
using Torc.Core.Rows;
using Torc.Node;
using Torc.Node.Replication.Paxos;
using Torc.Storage;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Paxos;

public sealed class ReplacedWritesTests
{
    private const long StartMs = 1_800_000_000_000;

    private static RecordKey Key => new(0, 0, "key"u8);

    [Theory]
    [InlineData(64)]
    [InlineData(1024)]
    [InlineData(1 << 19)]
    public void A_stored_write_is_never_denied_and_another_is_never_claimed(int capacity)
    {
        var writes = new ReplacedWrites(new NodeOptions { ReplacedWritesMax = capacity }, partitions: 1);
        var random = new SeededRandom((ulong)capacity);
        List<Version> stored = [];
        long ms = 0;
        Tick(writes, ms);
        for (ulong step = 1; step < 20_000; step++)
        {
            if (random.Chance(0.01))
                Tick(writes, ms += random.Chance(0.02) ? 5_000 : 20);
            stored.Add(VersionAt(ms + 1 - (random.Chance(0.1) ? random.Below(10_000) : 0), actor: 2 * step));
            writes.Add(Key, stored[^1]);
            Version some = stored[^(1 + random.Below(Math.Min(stored.Count, 3_000)))];

            Find(writes, some).ShouldNotBe(WriteEvidence.NeverStored);
            Find(writes, some with { ActorValue = some.ActorValue + 1 }).ShouldNotBe(WriteEvidence.Stored);
            writes.Capacity.ShouldBeLessThanOrEqualTo(capacity);
        }
    }

    [Fact]
    public void Recent_writes_are_known_exactly_and_their_memory_is_returned()
    {
        var writes = new ReplacedWrites(new NodeOptions(), partitions: 1);
        Tick(writes, 0);
        for (ulong actor = 2; actor < 10_000; actor += 2)
            writes.Add(Key, VersionAt(1, actor));

        Find(writes, VersionAt(1, actor: 2)).ShouldBe(WriteEvidence.Stored);
        Find(writes, VersionAt(1, actor: 3)).ShouldBe(WriteEvidence.NeverStored);
        Find(writes, VersionAt(0, actor: 3)).ShouldBe(WriteEvidence.Unknown, "it predates the process");
        writes.Find(Key, VersionAt(1, actor: 2), RowView.Absent, collectedUpTo: 0, isInSync: false)
            .ShouldBe(WriteEvidence.Unknown, "a lost row might have superseded it");
        writes.Forget(0, VersionAt(1, 0).Stamp);
        Find(writes, VersionAt(1, actor: 3)).ShouldBe(WriteEvidence.Unknown);

        for (int ms = 0; ms < 10_000; ms += 20)
            Tick(writes, ms);
        writes.IsEmpty.ShouldBeTrue();
        writes.Capacity.ShouldBe(64);
    }

    /// <summary>Every hint that is older than the local row causes such a search.</summary>
    [Fact]
    public void Only_an_outcome_check_searches_the_whole_ring()
    {
        var writes = new ReplacedWrites(new NodeOptions(), partitions: 1);
        Tick(writes, 0);
        for (ulong actor = 1; actor <= 100_000; actor++)
            writes.Add(Key, VersionAt(1, actor));

        writes.ContainsRecent(Key, VersionAt(1, actor: 99_000)).ShouldBeTrue();
        writes.ContainsRecent(Key, VersionAt(1, actor: 90_000)).ShouldBeFalse();
        Find(writes, VersionAt(1, actor: 1)).ShouldBe(WriteEvidence.Stored);
    }

    [Fact]
    public void A_replica_with_a_damaged_record_does_not_deny_an_earlier_write()
    {
        var cluster = new LoopCluster(3, partitions: 1, shards: 1);
        cluster[0].CallAndWait("SET", "key", "value").ShouldBe("+OK");
        var written = new Version(cluster[0].Node.Shards[0].Clock.Latest, cluster[0].Node.Shards[0].Clock.Actor.Value);

        cluster[1].ShardTurn(0, shard =>
        {
            shard.OnDamagedRecord(partition: 0);
            shard.ReplacedWrites.Find(Key, written, RowView.Absent, collectedUpTo: 0, shard.IsInSync(0))
                .ShouldBe(WriteEvidence.Unknown);
        });
    }

    private static Version VersionAt(long ms, ulong actor) => new((ulong)(StartMs + ms) << Version.CounterBits, actor);

    private static void Tick(ReplacedWrites writes, long ms) =>
        writes.OnTick(new Instant(ms * Instant.MicrosPerMs, StartMs + ms), VersionAt(ms, 0).Stamp, hasPeers: true);

    private static WriteEvidence Find(ReplacedWrites writes, Version written) =>
        writes.Find(Key, written, RowView.Tombstone(VersionAt(1_000_000_000, 1)), collectedUpTo: 0, isInSync: true);
}
