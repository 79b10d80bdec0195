using Torc.Base;
using Torc.Core.Maps;
using Torc.Node;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// Tests hinted handoff when the node that stores the hints (the fallback) cannot read them from its disk.
/// </summary>
public sealed class UnreadableHintTests
{
    private const int Keys = 60;
    private readonly LoopCluster _cluster = new(4, partitions: 1, shards: 1, storage: new StorageOptions
    {
        SegmentBytes = 1 << 14,
        ResidentBytesMax = 1 << 15,
        DirectoryBytesMax = 16 << 20,
        ReservedSegments = 0,
    });

    private readonly LoopNode _coordinator, _fallback;
    private readonly int _target;

    public UnreadableHintTests()
    {
        ushort[] replicas = _cluster[0].ReplicasOf("key");
        _coordinator = _cluster[replicas[0]];
        _target = replicas[2];
        _fallback = _cluster[Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node))];
        _cluster.Kill(_target);
        WriteAll();
        StoredHints.ShouldBe(Keys);
    }

    private CrashableDisk Disk => _fallback.Disks[0];

    private long StoredHints => _fallback.Node.Shards[0].Store.Counts(KeyspaceSettings.HintsId, 0).Records;

    [Fact]
    public void A_corrupt_hint_is_discarded_after_the_others_are_delivered()
    {
        CorruptFirstHint();

        ReviveTarget();

        Count(NodeEventKind.HintDelivered).ShouldBe(Keys - 1);
        _cluster.Events.Single(static nodeEvent => nodeEvent.Kind == NodeEventKind.HintsDiscarded).Count.ShouldBe(1);
        _cluster[_target].Call("TORC.CONSISTENCY", "READ", "ONE").ShouldBe("+OK");
        _cluster[_target].CallAndWait("STRLEN", "key0").ShouldBe(":1500");
    }

    [Fact]
    public void A_corrupt_hint_that_a_newer_one_has_replaced_is_no_longer_counted()
    {
        CorruptFirstHint();
        WriteAll();

        ReviveTarget();

        Count(NodeEventKind.HintDelivered).ShouldBe(Keys);
    }

    [Fact]
    public void Hints_are_delivered_after_a_minute_of_read_errors()
    {
        Disk.FailNextReads(int.MaxValue);
        _cluster.RestartLinks(_target);
        _cluster.Elapse(60_000);
        Count(NodeEventKind.HintDelivered).ShouldBeLessThan(Keys);
        _cluster.Kill(_target);
        Disk.FailNextReads(1);

        ReviveTarget();

        Count(NodeEventKind.HintDelivered).ShouldBe(Keys);
        Count(NodeEventKind.HintsDiscarded).ShouldBe(0);
    }

    private void WriteAll()
    {
        for (int key = 0; key < Keys; key++)
        {
            _coordinator.CallAndWait("SET", $"key{key}", new string('v', 1_500)).ShouldBe("+OK");
            _cluster.Elapse(20);
        }
    }

    private void CorruptFirstHint()
    {
        DiskFileInfo segment = Disk.List().OrderBy(static file => file.Name, StringComparer.Ordinal)
            .First(static file => file.Length > 10_000);
        Disk.FlipBits(segment.Name, offset: 1_200, byteCount: 1, count: 1, new SeededRandom(1));
    }

    private void ReviveTarget()
    {
        _cluster.RestartLinks(_target);
        _cluster.Elapse(20_000);
        _fallback.HintBytesFor(_target).ShouldBe(0);
        StoredHints.ShouldBe(0, "a stored hint prevents tombstone collection");
    }

    private int Count(NodeEventKind kind) => _cluster.Events.Count(nodeEvent => nodeEvent.Kind == kind);
}
