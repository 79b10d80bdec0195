using Torc.Base;
using Torc.Commands;
using Torc.Core.Maps;
using Torc.Core.Membership;
using Torc.Core.Placement;
using Torc.Core.Replication;
using Torc.Node;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Simulator.Disks;
using Torc.Storage;

namespace Torc.Tests.Node.Replication.Shards;

/// <summary>
/// A single shard with one partition on a simulated disk, with so little memory that most records are only on disk. Its
/// node collects no tombstones, and all of its peers are down.
/// </summary>
internal sealed class DiskShard
{
    public static readonly Instant Now = new(1_000_000, 1_800_000_000_000);

    private static readonly KeyspaceSettings[] Keyspaces =
        [
            .. Enumerable.Range(0, KeyspaceSettings.UserKeyspacesMax)
                .Select(static id => new KeyspaceSettings((byte)id, ConsistencyLevel.Quorum, ConsistencyLevel.Quorum))
        ];

    private readonly StorageOptions _options;

    public DiskShard(Durability durability = Durability.Always, int segmentBytes = 1 << 14) => _options = new()
    {
        SegmentBytes = segmentBytes,
        ResidentBytesMax = 2 * segmentBytes,
        DirectoryBytesMax = 16 << 20,
        MaintenanceStepBytes = 1 << 12,
        ReservedSegments = 0,
        Durability = durability,
    };

    public CrashableDisk Disk { get; } = new();

    public ShardStore OpenStore() => OpenStore(_options, out _);

    /// <summary>Writes all appended records to the disk, and disposes the store.</summary>
    /// <param name="store">The shard's store.</param>
    /// <param name="clean">Whether to record a clean shutdown. If false, the next start sees a crash.</param>
    public void Stop(ShardStore store, bool clean = true)
    {
        if (clean)
            store.CloseClean().ShouldBe(PutOutcome.Done);
        FlushGroup group = store.BeginFlush(Now)!;
        group.Run(Disk);
        store.EndFlush(group);
        store.Dispose();
    }

    /// <summary>
    /// Opens the store and its shard, and runs the shard once so that it writes its startup records, as the server does
    /// before it accepts requests.
    /// </summary>
    /// <param name="nodes">
    /// The number of nodes in the cluster map, or 0 for no map. All are replicas, and this node is the first.
    /// </param>
    /// <param name="beforeShardOpens">An action to run after the store is opened and before the shard is.</param>
    /// <param name="mark">The mark that the previous run left. Every run has the incarnation 1.</param>
    public (Shard Shard, Outbox Outbox) Open(int nodes, Action? beforeShardOpens = null, WrittenMark? mark = null)
    {
        NodeInfo[] members =
            [.. Enumerable.Range(0, Math.Max(nodes, 1)).Select(static id =>
            new NodeInfo((ushort)id, $"n:{id + 1}", "n", 1, 1, "dc", "", 1, 5ul + (ulong)id))];
        ClusterMap? map = nodes == 0 ? null : Planner.Create(members, 1, ReplicationFactor.ClusterWide(nodes), Keyspaces, out _);
        var settings = new FormationSettings([.. members.Select(static node => node.PeerAddress)], 1, members.Length, Keyspaces);
        var node = new TorcNode(
            new NodeIdentity(members[0], 1, map, 1), settings, new NodeOptions { TombstoneAgeMs = 0 },
            RespLimits.Default, new TestHost(), CommandFamilies.CreateTable());
        if (map is not null)
            node.Control.Start(Now, new Outbox());
        StorageOptions options = _options with { HasOnlyReplica = node.Identity.HasOnlyReplica };
        ShardStore store = OpenStore(options, out RecoveryReport report);
        report.WrittenMark = mark;
        beforeShardOpens?.Invoke();
        Shard shard = node.OpenShard(0, store, report, Disk, options);
        var outbox = new Outbox();
        shard.BeginTurn(Now, outbox);
        if (map is not null)
            shard.OnViewChanged(node.View);
        shard.EndTurn();
        return (shard, outbox);
    }

    private ShardStore OpenStore(StorageOptions options, out RecoveryReport report)
    {
        ShardStore.Open(Disk, options, Now, out ShardStore? store, out report).ShouldBe(OpenOutcome.Opened);
        return store!;
    }
}
