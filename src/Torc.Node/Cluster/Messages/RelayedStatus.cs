using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Torc.Node.Cluster.Links;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// The status of a member of a large cluster, which the voters (the nodes that decide the cluster map) pass on to
/// members that have no link to it.
/// </summary>
/// <remarks>
/// A <see cref="PeerMessageKind.MemberStatuses"/> message is a series of groups, so that members with the same status
/// cost two bytes each: <c>count u16 | node IDs u16 | map epoch u64</c>. An epoch of 0 withdraws the status. Any other
/// is followed by <c>flags u8 (1: slow disk, 2: has hints, 4: stopping, 8: full disk, 16: hung disk, 32: distant,
/// 64: has a replica port) | cluster port u16 | Sentinel port u16 and start time i64 | with flag 64: replica port u16 |
/// count u16 | partitions that are not in sync, u16 each | count u16 | those of them that are locally in sync</c>.
/// Older versions ignore the flags 16 and 32. Flag 64 needs cluster level 10.
/// </remarks>
internal sealed record RelayedStatus(ulong MapEpoch, ImmutableArray<bool> CatchingUp)
{
    private const int SlowDiskFlag = 1, HintsFlag = 2, StoppingFlag = 4, FullDiskFlag = 8;
    private const int HungDiskFlag = 16, DistantFlag = 32, ReplicaPortFlag = 64;

    /// <summary>One flag per partition, set if the replica is in sync only within its own data center.</summary>
    public ImmutableArray<bool> LocallyInSync { get; init; } = [];

    public Sickness Sickness { get; init; }

    public bool HasHints { get; init; } // the member stores writes for nodes that were down

    public bool IsStopping { get; init; }

    public bool HasFullDisk { get; init; }

    public int ClusterPort { get; init; } // for Redis Cluster clients

    public SentinelInfo? Sentinel { get; init; }

    public static void WriteGroup(ByteWriter to, ReadOnlySpan<ushort> nodes, RelayedStatus? status)
    {
        NumberList.Write(to, nodes);
        to.WriteUInt64(status?.MapEpoch ?? 0);
        if (status is null)
            return;
        int replicaPort = status.Sentinel?.ReplicaPort ?? 0;
        to.WriteByte((byte)((status.Sickness.HasFlag(Sickness.SlowDisk) ? SlowDiskFlag : 0)
            | (status.Sickness.HasFlag(Sickness.HungDisk) ? HungDiskFlag : 0)
            | (status.Sickness.HasFlag(Sickness.Distant) ? DistantFlag : 0) | (status.HasHints ? HintsFlag : 0)
            | (status.IsStopping ? StoppingFlag : 0) | (status.HasFullDisk ? FullDiskFlag : 0)
            | (replicaPort != 0 ? ReplicaPortFlag : 0)));
        to.WriteUInt16((ushort)status.ClusterPort);
        (status.Sentinel ?? new SentinelInfo(0, 0)).Encode(to);
        if (replicaPort != 0)
            to.WriteUInt16((ushort)replicaPort);
        WritePartitions(to, status.CatchingUp);
        WritePartitions(to, status.LocallyInSync);
    }

    public static bool TryReadGroup(ref ByteReader from, int partitions, out ushort[] nodes, out RelayedStatus? status)
    {
        status = null;
        nodes = NumberList.Read(ref from);
        ulong epoch = from.ReadUInt64();
        if (epoch == 0)
            return !from.Failed;
        int flags = from.ReadByte(), clusterPort = from.ReadUInt16();
        SentinelInfo? sentinel = SentinelInfo.Decode(ref from);
        int replicaPort = (flags & ReplicaPortFlag) != 0 ? from.ReadUInt16() : 0;
        if (!TryReadPartitions(ref from, partitions, out ImmutableArray<bool> catchingUp)
            || !TryReadPartitions(ref from, partitions, out ImmutableArray<bool> locallyInSync))
            return false;
        status = new RelayedStatus(epoch, catchingUp)
        {
            LocallyInSync = locallyInSync,
            Sickness = ((flags & SlowDiskFlag) != 0 ? Sickness.SlowDisk : 0)
                | ((flags & HungDiskFlag) != 0 ? Sickness.HungDisk : 0)
                | ((flags & DistantFlag) != 0 ? Sickness.Distant : 0),
            HasHints = (flags & HintsFlag) != 0,
            IsStopping = (flags & StoppingFlag) != 0,
            HasFullDisk = (flags & FullDiskFlag) != 0,
            ClusterPort = clusterPort,
            Sentinel = sentinel is null ? null : sentinel with { ReplicaPort = replicaPort },
        };
        return true;
    }

    private static void WritePartitions(ByteWriter to, ImmutableArray<bool> flags)
    {
        List<ushort> listed = [];
        for (int partition = 0; partition < flags.Length; partition++)
        {
            if (flags[partition])
                listed.Add((ushort)partition);
        }
        NumberList.Write(to, CollectionsMarshal.AsSpan(listed));
    }

    private static bool TryReadPartitions(ref ByteReader from, int partitions, out ImmutableArray<bool> flags)
    {
        flags = [];
        ushort[] listed = NumberList.Read(ref from);
        if (from.Failed || listed.Length == 0)
            return !from.Failed;
        int length = listed.Max() + 1;
        if (length > partitions)
            return false;
        var isListed = new bool[length];
        foreach (ushort partition in listed)
            isListed[partition] = true;
        flags = ImmutableCollectionsMarshal.AsImmutableArray(isListed);
        return true;
    }
}
