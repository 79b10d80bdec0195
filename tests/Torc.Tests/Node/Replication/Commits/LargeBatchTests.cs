using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node.Replication.Commits;

public sealed class LargeBatchTests
{
    [Fact]
    public void The_coordinator_tells_its_peers_of_a_commit_before_it_applies_its_own_part()
    {
        var stage = new Stage([0, 1, 2]);
        var observer = new ResolveObserver(stage.ShardOf(0));
        stage[0].Interceptor = observer;
        string value = new('v', 3_000);

        stage.Call(0, $"MSET a {value} b {value}").ShouldBe("+OK");

        observer.WasLocked.ShouldBe(true);
        stage.ShardOf(0).Locks.IsEmpty.ShouldBeTrue();
        stage.Call(0, "STRLEN b").ShouldBe(":3000");
    }

    /// <summary>Records whether the shard still had locks when it first sent the outcome of a batch.</summary>
    private sealed class ResolveObserver(Shard shard) : FrameTampering
    {
        public bool? WasLocked { get; private set; }

        protected override void OnSent(in PeerMessage message)
        {
            if (message.Kind == PeerMessageKind.Resolve)
                WasLocked ??= !shard.Locks.IsEmpty;
        }
    }
}
