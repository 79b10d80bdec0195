using Torc.Core.Maps;
using Torc.Services.Backups.Repository;
using Torc.Services.Backups.Uploads;
using Torc.Tests.Commands.Restore;
using Torc.Tests.Node;
using Torc.Tests.Node.Replication.Chunks;

namespace Torc.Tests.Services.Backups;

/// <summary>
/// With a sloppy quorum, a write can be acknowledged by one replica and by a fallback node that stores a hint. A backup
/// that lacks such a write must not be reported as complete, whichever nodes' logs it has and whenever each log was
/// captured.
/// </summary>
public sealed class SloppyCoverageTests
{
    private const int Nodes = 4;

    [Fact]
    public void A_backup_that_lacks_a_sloppy_write_is_never_complete()
    {
        LoopCluster cluster = SavedClusters.Cluster(Nodes);
        ushort[] replicas = cluster[0].ReplicasOf("k");
        cluster.Kill(replicas[1]);
        cluster.Kill(replicas[2]);
        cluster.Elapse(3_000);
        cluster.Ask(replicas[0], "SET", "k", "v").ShouldBe("+OK");
        long requestedMs = cluster.WallMs;
        Cut[] early = CutAll(cluster);
        cluster.RestartLinks(replicas[1]);
        cluster.RestartLinks(replicas[2]);
        cluster.Elapse(5_000);
        Cut[] late = CutAll(cluster);

        IEnumerable<Cut[]> backups = [[]];
        foreach ((Cut first, Cut second) in early.Zip(late))
            backups = backups.SelectMany(cuts => (Cut[][])[cuts, [.. cuts, first], [.. cuts, second]]);
        foreach (Cut[] cuts in backups.Where(static cuts => cuts.Length > 0))
        {
            string name = string.Join(", ", cuts.Select(static cut => $"node {cut.Snapshot.Id} at {cut.Snapshot.TakenMs}"));
            if (IsComplete(requestedMs, cuts))
                cluster.Strings([.. cuts.Select(static cut => cut.Log)]).ShouldBe("k=v", name);
            else
                cuts.Length.ShouldBeLessThan(Nodes, name);
        }
        for (int absent = 0; absent < Nodes; absent++)
        {
            IsComplete(requestedMs, [.. early.Where(cut => cut.Snapshot.Id != absent)]).ShouldBeTrue();
            IsComplete(cluster.WallMs, [.. late.Where(cut => cut.Snapshot.Id != absent)]).ShouldBeTrue();
        }
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_missing_fallback_node_matters_only_with_sloppy_quorums(bool sloppy, bool isComplete)
    {
        ClusterMap map = new LoopCluster(Nodes, partitions: 1, shards: 1, sloppy: sloppy)[0].Node.View.Map!;
        NodeSnapshot[] twoReplicas = [.. map.ReplicasOf(0)[1..].ToArray().Select(node => SnapshotOf(map, node))];
        new RestorePoint(1, twoReplicas, []).IncompletePartitions.Count.ShouldBe(isComplete ? 0 : 1);
    }

    [Fact]
    public void A_damaged_log_of_a_fallback_may_have_lost_hints()
    {
        ClusterMap map = SavedClusters.Cluster(Nodes)[0].Node.View.Map!;
        NodeSnapshot[] twoReplicas = [.. map.ReplicasOf(0)[1..].ToArray().Select(node => SnapshotOf(map, node))];
        NodeSnapshot fallback = SnapshotOf(map, map.Nodes.Single(node => !map.IsReplica(0, node.Id)).Id);
        NodeSnapshot damaged = fallback with { Shards = [fallback.Shards[0].AsDamaged()] };

        new RestorePoint(1, [.. twoReplicas, fallback], []).IncompletePartitions.ShouldBeEmpty();
        new RestorePoint(1, [.. twoReplicas, damaged], []).IncompletePartitions.ShouldBe([0]);
    }

    private static bool IsComplete(long requestedMs, Cut[] cuts) =>
        new RestorePoint(requestedMs, [.. cuts.Select(static cut => cut.Snapshot)], []).IncompletePartitions.Count == 0;

    private static NodeSnapshot SnapshotOf(ClusterMap map, ushort node) => new(
        $"{node}", node, 1, 4096, NodeLogs.Encode(map), [new ShardSnapshot(0, 0, map.IsReplica(0, node) ? [0] : [], [])]);

    private static Cut[] CutAll(LoopCluster cluster) => [.. Enumerable.Range(0, Nodes).Select(node =>
    {
        NodeSnapshot snapshot = SnapshotOf(cluster[node].Node.View.Map!, (ushort)node);
        ShardSnapshot shard = snapshot.Shards[0] with { HintsSettledMs = cluster[node].Node.LastHintDeliveredMs(0) };
        return new Cut(cluster.BackUpLog(node), snapshot with { TakenMs = cluster.WallMs, Shards = [shard] });
    })];

    /// <summary>One node's log at a point in time, with the snapshot metadata that describes it.</summary>
    private sealed record Cut(LogBackup Log, NodeSnapshot Snapshot);
}
