using Torc.Node;
using Torc.Simulator.Cluster;
using Torc.Simulator.Disks;
using Torc.Storage.Disk;

namespace Torc.Tests.Simulator.Cluster;

/// <summary>
/// Replaces a stopped node's data directory with an older copy. Peers remember a later position of the node's log and
/// report the rollback to it, so the node does not count toward quorums until it has caught up.
/// </summary>
public sealed class DataRollbackTests
{
    [Theory]
    [InlineData(1UL, 2)]
    [InlineData(2UL, 2)] // An even seed enables the cluster secret.
    [InlineData(1UL, 0)] // Node 0 dials its peers, while node 2 accepts their connections.
    [InlineData(2UL, 0)]
    public void A_node_whose_log_was_rolled_back_catches_up_before_it_counts_toward_quorums(ulong seed, int node)
    {
        MachineCluster cluster = StartCluster(seed);
        DataCopy copy = CopyOf(cluster, node);
        Restart(cluster, node, copy: null);
        DetectedRollbacks(cluster).ShouldBeEmpty("a normal restart is not a rollback");
        cluster.Elapse(milliseconds: 2_000); // Let heartbeats announce the node's new log position.

        cluster.Events.Clear();
        Restart(cluster, node, copy);
        DetectedRollbacks(cluster).ShouldBe([node]);
        (int Node, NodeEvent Event)[] events = [.. cluster.Events.Where(static entry =>
            entry.Event.Kind is NodeEventKind.PartitionIncomplete or NodeEventKind.LogWentBack
            or NodeEventKind.PeerUp)];
        events[0].Event.Kind.ShouldBe(NodeEventKind.LogWentBack, "detection must precede any PeerUp event");
        events[1].Event.Kind.ShouldBe(NodeEventKind.PartitionIncomplete);
        cluster.Until(() => IsInSync(cluster, node));

        cluster.Events.Clear();
        Restart(cluster, node, copy: null);
        DetectedRollbacks(cluster).ShouldBeEmpty("the peers now know the log position after the rollback");
    }

    /// <summary>
    /// A node that is restored from such a directory looks like a founding member of a new cluster, but lacks every
    /// write that was acknowledged since the cluster formed.
    /// </summary>
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void A_directory_from_before_cluster_formation_is_detected_as_a_rollback(ulong seed)
    {
        var cluster = new MachineCluster(seed, machines: MachineCluster.FirstNodes);
        cluster.Until(() => cluster[2].Host is not null);
        cluster[2].Kill();
        cluster.IsMember(2).ShouldBeFalse();
        DataCopy copy = cluster[2].CopyData();
        cluster[2].Start();
        cluster.Until(() => cluster.IsHealthy);
        cluster.Elapse(milliseconds: 2_000);

        cluster.Events.Clear();
        Restart(cluster, 2, copy);
        DetectedRollbacks(cluster).ShouldBe([2]);
        cluster.ControlOf(2).HasRunSinceFormation.ShouldBeFalse("otherwise its empty replicas would count as in sync");
        cluster.Until(() => IsInSync(cluster, 2));
    }

    /// <summary>
    /// Each start begins a new segment, so after several starts the log ends beyond the position that the peers
    /// remember.
    /// </summary>
    [Theory]
    [InlineData(1UL, 2)]
    [InlineData(2UL, 0)]
    public void Restarts_while_isolated_do_not_hide_a_rollback(ulong seed, int node)
    {
        MachineCluster cluster = StartCluster(seed);
        DataCopy copy = CopyOf(cluster, node);
        Restart(cluster, node, copy: null);
        cluster.Elapse(milliseconds: 2_000);
        Stop(cluster, node);
        cluster[node].RestoreData(copy);
        cluster.SetIsolated(node, isIsolated: true);
        for (int run = 0; run < 20; run++)
        {
            cluster[node].Start();
            cluster.Until(() => cluster[node].Host is not null);
            cluster.Elapse(milliseconds: 500);
            Stop(cluster, node);
        }
        DetectedRollbacks(cluster).ShouldBeEmpty();

        cluster.SetIsolated(node, isIsolated: false);
        cluster[node].Start();
        cluster.Until(() => cluster[node].Host is not null && cluster.IsHealthy);
        DetectedRollbacks(cluster).ShouldBe([node]);
        cluster.Until(() => IsInSync(cluster, node));
    }

    /// <summary>
    /// A node with a full disk cannot record its start in its log, so it must not announce a log position to its peers.
    /// </summary>
    [Fact]
    public void A_start_on_a_full_disk_is_not_later_mistaken_for_a_rollback()
    {
        MachineCluster cluster = StartCluster(seed: 4);
        Stop(cluster, 2);
        foreach (CrashableDisk disk in cluster[2].Disks)
            Fill(disk);
        cluster[2].Start();
        cluster.Until(() => cluster[2].Host is not null && cluster.IsHealthy);
        cluster.Elapse(milliseconds: 3_000);
        cluster[2].Host!.Node.LogOffset.ShouldBe(0);
        cluster[2].Kill();
        foreach (CrashableDisk disk in cluster[2].Disks)
            disk.CapacityBytes = long.MaxValue;
        Restart(cluster, 2, copy: null);
        cluster.Until(() => cluster[2].Host!.Node.LogOffset > 0);
        DetectedRollbacks(cluster).ShouldBeEmpty();
    }

    [Fact]
    public void Rolling_back_all_nodes_together_leaves_them_in_sync()
    {
        MachineCluster cluster = StartCluster(seed: 3);
        int[] nodes = [.. Enumerable.Range(0, MachineCluster.FirstNodes)];
        foreach (int node in nodes)
            cluster[node].BeginStopping(static () => { });
        cluster.Until(() => nodes.All(node => cluster[node].Host is null));
        DataCopy[] copies = [.. nodes.Select(node => cluster[node].CopyData())];
        foreach (int node in nodes)
            cluster[node].Start();
        cluster.Until(() => cluster.IsHealthy);
        cluster.Elapse(milliseconds: 2_000);

        foreach (int node in nodes)
            cluster[node].Kill();
        foreach (int node in nodes)
            cluster[node].RestoreData(copies[node]);
        foreach (int node in nodes)
            cluster[node].Start();
        cluster.Until(() => cluster.IsHealthy);
        DetectedRollbacks(cluster).ShouldBeEmpty();
        nodes.ShouldAllBe(node => IsInSync(cluster, node));
    }

    private static MachineCluster StartCluster(ulong seed)
    {
        var cluster = new MachineCluster(seed, machines: MachineCluster.FirstNodes);
        cluster.Until(() => cluster.IsHealthy);
        cluster.Elapse(milliseconds: 2_000);
        return cluster;
    }

    private static DataCopy CopyOf(MachineCluster cluster, int node)
    {
        Stop(cluster, node);
        return cluster[node].CopyData();
    }

    /// <summary>Stops a node cleanly, so that its log proves at the next start that no write was lost.</summary>
    private static void Stop(MachineCluster cluster, int node)
    {
        cluster[node].BeginStopping(static () => { });
        cluster.Until(() => cluster[node].Host is null);
    }

    private static void Restart(MachineCluster cluster, int node, DataCopy? copy)
    {
        if (cluster[node].Host is not null)
            Stop(cluster, node);
        if (copy is not null)
            cluster[node].RestoreData(copy);
        cluster[node].Start();
        cluster.Until(() => cluster[node].Host is not null && cluster.IsHealthy);
    }

    /// <summary>
    /// Leaves the disk without usable space. Preallocated segments are deleted because the log could still use them,
    /// and so is the segment list, which would report them as missing.
    /// </summary>
    private static void Fill(CrashableDisk disk)
    {
        foreach (DiskFileInfo file in disk.List())
        {
            using IDiskFile opened = disk.Open(file.Name);
            var start = new byte[4096];
            if (opened.Read(0, start) == DiskOutcome.ReadFailed || !start.AsSpan(64).ContainsAnyExcept((byte)0))
                disk.Delete(file.Name);
        }
        disk.CapacityBytes = 0;
    }

    private static int[] DetectedRollbacks(MachineCluster cluster) =>
        [.. cluster.Events.Where(static entry => entry.Event.Kind == NodeEventKind.LogWentBack).Select(static entry => entry.Node)];

    private static bool IsInSync(MachineCluster cluster, int node)
    {
        TorcNode torc = cluster[node].Host!.Node;
        return Enumerable.Range(0, torc.PartitionCount).All(torc.IsInSyncHere);
    }
}
