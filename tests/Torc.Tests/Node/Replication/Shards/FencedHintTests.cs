using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node;
using Torc.Storage;
using Torc.Tests.Node.Replication.Eviction;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// A replica raises a fence against old values when it collects tombstones without some node. These tests cover a hint
/// that is older than its target's fence. Close and Hold are the first two steps of a collection.
/// </summary>
public sealed class FencedHintTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_hint_that_arrives_before_the_hold_step_is_delivered_and_cancels_the_collection(bool restarts)
    {
        var write = new HintedWrite();
        write.CloseOnTarget(leftOut: write.Coordinator);
        if (restarts)
            write.RestartTarget();

        write.RunWithout(write.Coordinator);

        write.HintBytes.ShouldBe(0);
        write.ReadAtTarget().ShouldBe("$5 value");
        write.CloseOnTarget(leftOut: write.Coordinator); // a repeated message
        write.HoldOnTarget().ShouldBe(WatermarkAnswer.Refused);
    }

    [Fact]
    public void A_canceled_collection_stays_canceled_after_a_restart()
    {
        var write = new HintedWrite();
        write.CloseOnTarget(leftOut: write.Coordinator);
        write.RunWithout(write.Coordinator);

        write.RestartTarget();
        write.RunWithout(write.Coordinator);

        write.CloseOnTarget(leftOut: write.Coordinator);
        write.HoldOnTarget().ShouldBe(WatermarkAnswer.Refused);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_hint_of_a_node_that_was_left_out_is_dropped_after_the_hold_step(bool restarts)
    {
        var write = new HintedWrite();
        write.HoldWithoutEitherCopy();
        if (restarts)
            write.RestartTarget();

        write.RunWithout(write.Coordinator);

        write.HintBytes.ShouldBe(0, "a stored hint prevents tombstone collection");
        write.ReadAtTarget().ShouldBe("$-1");
    }

    [Theory]
    [InlineData(false, WatermarkAnswer.Refused)]
    [InlineData(true, WatermarkAnswer.NotYet)]
    public void A_replica_that_catches_up_cancels_the_collection_unless_it_is_left_out(
        bool isLeftOut, WatermarkAnswer expected)
    {
        var write = new HintedWrite();
        write.RunWithout();
        write.CloseOnTarget(leftOut: isLeftOut ? write.ThirdReplica : write.Coordinator);

        write.WipeThirdReplica();
        write.RunWithout();

        write.HoldOnTarget().ShouldBe(expected);
    }

    [Fact]
    public void A_rejected_hint_is_kept_until_its_key_can_be_repaired()
    {
        var write = new HintedWrite();
        write.HoldWithoutEitherCopy();
        write.RunWithout(write.Coordinator, write.ThirdReplica);
        write.HintBytes.ShouldBePositive();

        write.RunWithout();

        write.HintBytes.ShouldBe(0);
        write.RunWithout(write.Coordinator);
        write.ReadAtTarget().ShouldBe("$5 value");
    }

    [Fact]
    public void A_rejected_hint_is_kept_while_its_target_may_run_an_older_release()
    {
        var write = new HintedWrite(ClusterLevel.FinalFenceRejections - 1);
        write.HoldWithoutEitherCopy();

        write.RunWithout(write.Coordinator);

        write.HintBytes.ShouldBePositive();
    }

    /// <summary>Four cache nodes, and an acknowledged write that is only on its coordinator and in one hint.</summary>
    private sealed class HintedWrite
    {
        private const int Nodes = 4;

        private readonly LoopCluster _cluster;
        private readonly ushort _target, _fallback;
        private readonly ulong _stamp;

        public HintedWrite(byte level = ClusterLevel.Newest)
        {
            _cluster = new LoopCluster(
                Nodes, partitions: 1, shards: 1, options: new NodeOptions { Eviction = Caches.Policy("allkeys-lru") },
                levelMax: level, storage: new StorageOptions { Mode = StorageMode.Log, SegmentBytes = 64 << 10 });
            ushort[] replicas = _cluster[0].ReplicasOf("key");
            (Coordinator, _target, ThirdReplica) = (replicas[0], replicas[1], replicas[2]);
            _fallback = (ushort)Enumerable.Range(0, Nodes).Single(node => !replicas.Contains((ushort)node));
            RunWithout(_target, ThirdReplica);
            Caches.Ask(_cluster, Coordinator, "SET", "key", "value").ShouldBe("+OK");
            _cluster.Elapse(100);
            HintBytes.ShouldBePositive();
            _stamp = (ulong)_cluster.WallMs << Version.CounterBits;
        }

        public ushort Coordinator { get; }

        public ushort ThirdReplica { get; }

        public long HintBytes => _cluster[_fallback].HintBytesFor(_target);

        public string ReadAtTarget() => Caches.Ask(_cluster, _target, "GET", "key");

        public void CloseOnTarget(params ushort[] leftOut) =>
            Answer(WatermarkStep.Close, leftOut).ShouldBe(WatermarkAnswer.Done);

        public WatermarkAnswer HoldOnTarget() => Answer(WatermarkStep.Hold, []);

        public void HoldWithoutEitherCopy()
        {
            RunWithout(Coordinator, _fallback);
            CloseOnTarget(Coordinator, _fallback);
            for (int attempt = 0; attempt < 100 && HoldOnTarget() == WatermarkAnswer.NotYet; attempt++)
                _cluster.Elapse(100);
            HoldOnTarget().ShouldBe(WatermarkAnswer.Done);
        }

        public void WipeThirdReplica() => _cluster.RestartEmpty(ThirdReplica, losesIdentity: false, startCount: 2);

        public void RestartTarget()
        {
            _cluster.Elapse(100);
            _cluster[_target].SyncDisks();
            _cluster.Kill(_target);
            _cluster[_target].Disks[0].Restart();
            _cluster.StartOn(_target, _cluster[_target].Disks[0]);
        }

        /// <summary>Links all nodes except the given ones, and waits long enough for hints to be delivered.</summary>
        public void RunWithout(params ushort[] down)
        {
            for (int node = 0; node < Nodes; node++)
            {
                _cluster.Kill(node);
                _cluster.RestartLinks(node);
            }
            Array.ForEach(down, node => _cluster.Kill(node));
            _cluster.Elapse(20_000);
        }

        private WatermarkAnswer Answer(WatermarkStep step, ushort[] leftOut)
        {
            WatermarkAnswer answer = default;
            _cluster[_target].ShardTurn(
                0, shard => answer = shard.Tombstones.Participant.Answer(step, 0, _stamp, leftOut));
            return answer;
        }
    }
}
