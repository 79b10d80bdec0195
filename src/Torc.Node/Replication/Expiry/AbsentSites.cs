using System.Runtime.InteropServices;
using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Cluster.Control;
using Torc.Storage.Deadlines;

namespace Torc.Node.Replication.Expiry;

/// <summary>
/// Decides when expired counters stop waiting for a data center that is down. The conditions are those under which
/// tombstone collection leaves nodes out, because the same writes are at stake: those that only the absent nodes have
/// acknowledged. It cannot wait for that collection to begin, because counters that stay produce no tombstones.
/// </summary>
internal sealed class AbsentSites(ShardForExpiry shard)
{
    /// <summary>The approximate memory of a small key: its record, directory slot and queue entry.</summary>
    private const int KeyBytes = 100;

    /// <summary>Waiting keys may take at most the shard's memory limit divided by this.</summary>
    private const int MemoryDivisor = 16;

    private readonly List<ushort> _absent = [];
    private ClusterView? _seen;

    /// <summary>Whether the wait has become too long and too costly. It lasts until the absent nodes change.</summary>
    public bool IsWaitOver { get; private set; }

    public void OnTick()
    {
        if (shard.View != _seen)
            OnView(shard.View);
        long bytes = shard.Store.Deadlines.CountOf(DeadlineLane.Blocked) * KeyBytes;
        IsWaitOver |= HaveAllBeenAbsentLongEnough()
            && (shard.Tombstones.Pressure.IsExcessive || shard.HasFullDisk
                || bytes > Math.Min(shard.Options.LeaveOutBytesMin, shard.Store.Cache.BytesMax / MemoryDivisor));
    }

    /// <summary>Whether a partition's counters may be deleted without the nodes that are down.</summary>
    public bool MayLeaveOut(ushort partition)
    {
        ClusterMap map = shard.View.Map!;
        if (!IsWaitOver || map != _seen?.Map || map.Level < ClusterLevel.WatermarksWithoutAbsentNodes)
            return false;
        ReadOnlySpan<ushort> absent = CollectionsMarshal.AsSpan(_absent);
        AbsentNodePolicy policy = shard.Tombstones.Absent.PolicyIn(map);
        return policy == AbsentNodePolicy.Skip
            || (policy == AbsentNodePolicy.SkipIfSafe && LeftOutRule.KeepsPromisedWrites(map, partition, absent));
    }

    private bool HaveAllBeenAbsentLongEnough()
    {
        foreach (ushort node in _absent)
        {
            if (!shard.Tombstones.Absent.HasBeenAbsentLongEnough(node))
                return false;
        }
        return _absent.Count > 0 && !shard.Tombstones.Absent.IsReconnecting;
    }

    private void OnView(ClusterView view)
    {
        _seen = view;
        ushort[] absent = [.. view.Peers.Select(static peer => peer.Node.Id).Where(node => !view.IsUp(node))];
        if (absent.SequenceEqual(_absent))
            return;
        _absent.Clear();
        _absent.AddRange(absent);
        IsWaitOver = false;
    }
}
