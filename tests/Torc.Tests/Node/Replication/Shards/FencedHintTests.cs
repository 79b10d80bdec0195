using Torc.Core.Repair;
using Torc.Node;
using Torc.Tests.Node.Replication.Eviction;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// A replica raises a fence when it starts to collect tombstones without some node, and then rejects all older values.
/// These tests cover a hint that is older than its target's fence.
/// </summary>
public sealed class FencedHintTests
{
    private readonly LoopCluster _cluster =
        new(4, partitions: 1, shards: 1, options: new NodeOptions { Eviction = Caches.Policy("allkeys-lru") });

    private readonly ushort[] _otherReplicas;
    private readonly int _target, _fallback;

    public FencedHintTests()
    {
        ushort[] replicas = _cluster[0].ReplicasOf("key");
        _otherReplicas = replicas[..2];
        _target = replicas[2];
        _fallback = Enumerable.Range(0, 4).Single(node => !replicas.Contains((ushort)node));
        _cluster.Kill(_target);
        _cluster[replicas[0]].CallAndWait("SET", "key", "value").ShouldBe("+OK");
        _cluster.Elapse(100);
        HintBytes.ShouldBePositive();
    }

    private long HintBytes => _cluster[_fallback].HintBytesFor(_target);

    [Fact]
    public void The_hint_is_dropped_if_no_replica_has_its_write()
    {
        CloseOnTarget(leftOut: [(ushort)_fallback]);
        ReviveTargetAlone();

        WipeOtherReplicas();

        HintBytes.ShouldBe(0, "a stored hint prevents tombstone collection");
        _cluster[_target].CallAndWait("EXISTS", "key").ShouldBe(":0");
    }

    [Fact]
    public void The_hint_is_kept_until_the_target_has_the_write_from_another_replica()
    {
        CloseOnTarget(leftOut: [(ushort)_fallback]);
        ReviveTargetAlone();
        HintBytes.ShouldBePositive();

        Array.ForEach(_otherReplicas, node => _cluster.RestartLinks(node));
        _cluster.Elapse(10_000);

        HintBytes.ShouldBe(0);
        _cluster[_target].LiveRecords().ShouldBe(1);
    }

    [Fact]
    public void A_collection_that_includes_all_nodes_raises_no_fence_even_right_after_a_start()
    {
        CloseOnTarget(leftOut: []);
        ReviveTargetAlone();

        WipeOtherReplicas();

        _cluster[_target].CallAndWait("GET", "key").ShouldBe("$5 value");
    }

    /// <summary>Runs the first step of a tombstone collection for the current time.</summary>
    private void CloseOnTarget(ushort[] leftOut)
    {
        ulong stamp = (ulong)_cluster.WallMs << Version.CounterBits;
        _cluster[_target].ShardTurn(0, shard =>
            shard.Tombstones.Participant.Answer(WatermarkStep.Close, 0, stamp, leftOut).ShouldBe(WatermarkAnswer.Done));
    }

    private void ReviveTargetAlone()
    {
        _cluster.RestartLinks(_target);
        Array.ForEach(_otherReplicas, node => _cluster.Kill(node));
        _cluster.Elapse(10_000);
    }

    private void WipeOtherReplicas()
    {
        Array.ForEach(_otherReplicas, node => _cluster.RestartEmpty(node, losesIdentity: false, startCount: 2));
        _cluster.Elapse(20_000);
    }
}
