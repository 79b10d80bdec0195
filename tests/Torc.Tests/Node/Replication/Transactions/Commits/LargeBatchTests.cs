using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;
using Torc.Simulator.Defects;

namespace Torc.Tests.Node.Replication.Transactions.Commits;

public sealed class LargeBatchTests
{
    [Fact]
    public void The_coordinator_sends_the_commit_to_its_peers_before_applying_it_locally()
    {
        var stage = new StagedCluster([0, 1, 2]);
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
