using System.Collections.Immutable;
using Torc.Core.Maps;
using Torc.Node.Cluster.Messages;

namespace Torc.Node.Cluster.Control;

/// <summary>
/// Stores what the other members report about themselves in heartbeats and greetings: which of their replicas are in
/// sync, which map epoch they use, and their birth (the random ID of their data directory). <see cref="ClusterView"/>
/// and <see cref="ChangeDriver"/> are based on these reports.
/// </summary>
internal sealed class PeerReports(TorcNode node, byte levelMax, Func<ushort, bool> isAlive) : ChangeDriver.IReports
{
    private readonly Dictionary<ushort, ImmutableArray<bool>> _catchingUp = [];
    private readonly Dictionary<ushort, ImmutableArray<bool>> _behind = [];
    private readonly Dictionary<ushort, ImmutableArray<bool>> _locallyInSync = [];
    private readonly Dictionary<ushort, ulong> _mapEpochs = [];
    private readonly Dictionary<ushort, byte> _levels = []; // the highest feature version of each linked peer
    private readonly Dictionary<ushort, int> _outages = []; // how often each peer has considered this node down
    private readonly HashSet<ushort> _withHints = [];
    private readonly HashSet<ushort> _fullDisks = [];
    private readonly HashSet<ushort> _stopping = []; // cleared when the peer's link closes
    private readonly Dictionary<ushort, NodeInfo> _greeted = [];
    private readonly HashSet<ushort> _linked = []; // peers whose greeting arrived over a link that is still open
    private ushort[] _allPartitions = [.. node.AllPartitions];

    private NodeInfo Self => node.Identity.Self;

    /// <summary>
    /// Drops the flags beyond the cluster's partition count, which peers may have reported before they had a map.
    /// </summary>
    public void OnPartitionCountAdopted()
    {
        _allPartitions = [.. node.AllPartitions];
        foreach (ushort peer in _catchingUp.Keys.ToArray())
            _catchingUp[peer] = [.. _catchingUp[peer].Take(node.PartitionCount)];
    }

    public void OnGreeting(NodeInfo sender)
    {
        _greeted[sender.Id] = sender;
        _linked.Add(sender.Id);
    }

    public void LinkDown(ushort from)
    {
        _mapEpochs.Remove(from);
        _levels.Remove(from);
        _stopping.Remove(from);
        _fullDisks.Remove(from);
        _linked.Remove(from);
    }

    public void Forget(ushort peer)
    {
        _greeted.Remove(peer);
        _catchingUp.Remove(peer);
        _behind.Remove(peer);
        _locallyInSync.Remove(peer);
        _withHints.Remove(peer);
    }

    public void Record(ushort from, in HeartbeatMessage heartbeat)
    {
        _mapEpochs[from] = heartbeat.MapEpoch;
        _levels[from] = heartbeat.Level;
        _outages[from] = heartbeat.Outages;
        Record(_withHints, from, heartbeat.HasHints);
        Record(_fullDisks, from, heartbeat.HasFullDisk);
        Record(_stopping, from, heartbeat.IsStopping);
        Record(_catchingUp, from, heartbeat.CatchingUpBits);
        Record(_behind, from, heartbeat.BehindBits);
        RecordLocalBits(from, heartbeat.LocallyInSyncBits);
    }

    /// <summary>
    /// Returns a bitmap of the partitions whose local replica is catching up. It ends at the last set bit, so it is
    /// usually empty and never exceeds 2 KiB.
    /// </summary>
    public ReadOnlySpan<byte> OwnCatchingUpBits() => BitsOf(static (node, partition) => !node.IsInSyncHere(partition));

    /// <summary>
    /// Returns a bitmap of the partitions that are about to drop a replica, but must first wait for this node's replica
    /// to catch up.
    /// </summary>
    public ReadOnlySpan<byte> OwnBehindBits() => BitsOf(static (node, partition) => node.IsBehindHere(partition));

    /// <summary>
    /// Returns a bitmap of the partitions whose local replica is in sync only within its data center. The flags are
    /// also stored, so that this node's own view shows them.
    /// </summary>
    public ReadOnlySpan<byte> OwnLocallyInSyncBits()
    {
        ReadOnlySpan<byte> bits = node.View.Map?.DataCenterCount > 1
            ? BitsOf(static (node, partition) => node.IsLocallyInSyncHere(partition))
            : default;
        RecordLocalBits(Self.Id, bits);
        return bits;
    }

    public ImmutableArray<bool> LocallyInSyncOf(ushort member) => FlagsOf(_locallyInSync, member);

    /// <summary>Returns the member's description from its latest greeting, or else the one listed in the map.</summary>
    public NodeInfo NewestInfoOf(NodeInfo listed) => listed.Id == Self.Id ? Self : _greeted.GetValueOrDefault(listed.Id, listed);

    /// <summary>Returns the address in a peer's greeting, or null if its link is not open.</summary>
    public string? AddressOf(ushort member) => _linked.Contains(member) ? _greeted[member].PeerAddress : null;

    /// <summary>
    /// Returns a flag for each partition that is set if the peer's replica is catching up. Trailing unset flags may be
    /// omitted.
    /// </summary>
    public ImmutableArray<bool> CatchingUpOf(ushort member) => FlagsOf(_catchingUp, member);

    /// <summary>
    /// Returns the epoch in the peer's last heartbeat, or 0 if none has arrived over the current link.
    /// </summary>
    public ulong ReportedMapEpochOf(ushort member) => _mapEpochs.GetValueOrDefault(member);

    public ulong MapEpochOf(ushort member) => member == Self.Id ? node.MapEpochInShards : ReportedMapEpochOf(member);

    public bool IsInSync(ushort member, int partition)
    {
        if (member == Self.Id)
            return node.IsInSyncHere(partition);
        ImmutableArray<bool> catchingUp = CatchingUpOf(member);
        return partition >= catchingUp.Length || !catchingUp[partition];
    }

    public bool IsBehind(ushort member, int partition)
    {
        if (member == Self.Id)
            return node.IsBehindHere(partition);
        ImmutableArray<bool> behind = FlagsOf(_behind, member);
        return partition < behind.Length && behind[partition];
    }

    public bool KeepsHints(ushort member) => member == Self.Id ? node.HasHints : _withHints.Contains(member);

    public bool HasFullDisk(ushort member) => member == Self.Id ? node.HasFullDisk : _fullDisks.Contains(member);

    public bool IsStopping(ushort member) => _stopping.Contains(member);

    public int OutagesReportedBy(ushort member) => _outages.GetValueOrDefault(member);

    public bool IsAlive(ushort member) => member == Self.Id || isAlive(member);

    public byte LevelOf(ushort member) => member == Self.Id ? levelMax : _levels.GetValueOrDefault(member);

    public ulong BirthOf(ushort member)
    {
        if (member == Self.Id)
            return Self.Birth;
        return _linked.Contains(member) ? _greeted[member].Birth : node.View.Map!.NodeOf(member)!.Birth;
    }

    private static ImmutableArray<bool> FlagsOf(Dictionary<ushort, ImmutableArray<bool>> all, ushort member) =>
        all.GetValueOrDefault(member) is { IsDefault: false } flags ? flags : [];

    private static void Record(HashSet<ushort> all, ushort from, bool belongs)
    {
        if (belongs)
            all.Add(from);
        else
            all.Remove(from);
    }

    /// <summary>
    /// Stores a peer's bitmap as flags. It keeps the old array if nothing has changed, because views compare these
    /// arrays by reference.
    /// </summary>
    private void Record(Dictionary<ushort, ImmutableArray<bool>> all, ushort from, ReadOnlySpan<byte> bits)
    {
        ImmutableArray<bool> known = all.GetValueOrDefault(from);
        var flags = new bool[Math.Min(bits.Length * 8, node.PartitionCount)];
        bool changed = known.IsDefault || known.Length != flags.Length;
        for (int partition = 0; partition < flags.Length; partition++)
        {
            flags[partition] = (bits[partition / 8] & 1 << partition % 8) != 0;
            changed |= !changed && known[partition] != flags[partition];
        }
        if (changed)
            all[from] = [.. flags];
    }

    private void RecordLocalBits(ushort from, ReadOnlySpan<byte> bits)
    {
        if (bits.IsEmpty)
            _locallyInSync.Remove(from);
        else
            Record(_locallyInSync, from, bits);
    }

    private ReadOnlySpan<byte> BitsOf(Func<TorcNode, int, bool> isSet)
    {
        int used = 0;
        byte[]? bits = null;
        foreach (ushort partition in ReportedPartitions())
        {
            if (!isSet(node, partition))
                continue;
            bits ??= new byte[(node.PartitionCount + 7) / 8];
            bits[partition / 8] |= (byte)(1 << partition % 8);
            used = partition / 8 + 1;
        }
        return bits.AsSpan(0, used);
    }

    /// <summary>
    /// Returns the partitions to report on. In a large cluster, these are only the partitions that this node stores, so
    /// the bitmaps are normally empty. A partition that a newer map assigns to this node then looks in sync. That is
    /// safe, because cluster changes ignore a report whose map epoch predates the assignment.
    /// </summary>
    private ReadOnlySpan<ushort> ReportedPartitions() =>
        node.View is { UsesLinksOnDemand: true, Map: { } map } ? map.PartitionsOf(Self.Id) : _allPartitions;
}
