using System.Diagnostics.CodeAnalysis;
using Torc.Core.Replication;

namespace Torc.Core.Maps;

/// <summary>All failovers (declarations that a data center is lost) that led to a cluster map, oldest first.</summary>
/// <remarks>
/// A data center that was wrongly declared lost may keep deciding maps, so epochs cannot order the maps of the two
/// sides. Their histories can, which is why a record is never dropped. The numbers below are sizes in bytes.
/// <code>
///  failover:  id 8, data center, replicas 1, former replication factor 1, lost node count 2
///  lost node: id 2, birth (data directory ID) 8, peer address
/// </code>
/// </remarks>
public sealed class FailoverHistory
{
    private readonly Failover[] _all;
    private readonly HashSet<ulong> _lostBirths;

    private FailoverHistory(Failover[] all)
    {
        _all = all;
        _lostBirths = [.. LostNodes.Select(static node => node.Birth)];
    }

    public static FailoverHistory None { get; } = new([]);

    public IReadOnlyList<Failover> All => _all;

    /// <summary>Identifies the whole history. It is 0 if there was no failover.</summary>
    public ulong Id => _all.Length == 0 ? 0 : _all[^1].Id;

    /// <summary>The failovers whose data center is still expected back, at most one for each data center.</summary>
    public IEnumerable<Failover> AwaitingFailback => _all.Where(static failover => failover.AwaitsFailback);

    public IEnumerable<LostNode> LostNodes => _all.SelectMany(static failover => failover.Nodes);

    /// <summary>Whether this history is the other one, or continues it.</summary>
    public bool Includes(FailoverHistory other) => other.Id == 0 || Array.Exists(_all, own => own.Id == other.Id);

    public bool HasLost(ulong birth) => _lostBirths.Contains(birth);

    /// <summary>Returns the data center's failover if it is awaiting a failback, and otherwise null.</summary>
    public Failover? Find(string dataCenter) =>
        AwaitingFailback.FirstOrDefault(failover => failover.DataCenter == dataCenter);

    internal FailoverHistory Add(Failover failover) => new([.. StopAwaitingFailback(failover.DataCenter)._all, failover]);

    internal FailoverHistory StopAwaitingFailback(string dataCenter) =>
        new(Array.ConvertAll(_all, known => known.DataCenter == dataCenter ? known with { Nodes = [] } : known));

    internal FailoverHistory WithLostNode(LostNode node) =>
        new([.. _all[..^1], _all[^1] with { Nodes = [.. _all[^1].Nodes, node] }]);

    internal FailoverHistory WithoutAddresses() => new(Array.ConvertAll(_all, static known =>
        known with { Nodes = [.. known.Nodes.Select(static node => node with { PeerAddress = "" })] }));

    internal byte[] Encode()
    {
        using var to = new ByteWriter();
        foreach (Failover failover in _all)
        {
            to.WriteUInt64(failover.Id);
            ClusterMapCodec.WriteText(to, failover.DataCenter);
            to.WriteByte((byte)failover.Replicas);
            to.WriteByte((byte)failover.FormerReplicationFactor);
            to.WriteUInt16((ushort)failover.Nodes.Count);
            foreach (LostNode node in failover.Nodes)
            {
                to.WriteUInt16(node.Id);
                to.WriteUInt64(node.Birth);
                ClusterMapCodec.WriteText(to, node.PeerAddress);
            }
        }
        return to.Written.ToArray();
    }

    /// <summary>Returns false for malformed bytes, and for an empty history, which a map must omit.</summary>
    internal static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out FailoverHistory? history)
    {
        history = null;
        var from = new ByteReader(bytes);
        List<Failover> all = [];
        do
        {
            if (Read(ref from) is not { } failover)
                return false;
            all.Add(failover);
        }
        while (!from.IsFullyRead);
        history = new FailoverHistory([.. all]);
        return true;
    }

    private static Failover? Read(ref ByteReader from)
    {
        ulong id = from.ReadUInt64();
        if (id == 0 || !ClusterMapCodec.TryReadText(ref from, out string? dataCenter))
            return null;
        int replicas = from.ReadByte();
        int formerTotal = from.ReadByte();
        List<LostNode> nodes = [];
        for (int left = from.ReadUInt16(); left > 0; left--)
        {
            ushort node = from.ReadUInt16();
            ulong birth = from.ReadUInt64();
            if (node > ClusterMap.NodeIdMax || !ClusterMapCodec.TryReadText(ref from, out string? address))
                return null;
            nodes.Add(new LostNode(node, birth, address));
        }
        return from.Failed || Math.Max(replicas, formerTotal) > ReplicaSet.ReplicasMax
            ? null
            : new Failover(id, dataCenter, replicas, nodes) { FormerReplicationFactor = formerTotal };
    }
}
