using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Records the shard's hybrid clock after each message from a peer. <see cref="Paxos.OutcomeCheck"/> uses this when it
/// determines whether an earlier attempt of a request was committed. A peer that has sent nothing about the key's
/// partition since before the request began cannot have formed a quorum for it with this node, so the check need not
/// wait for that peer if it is stalled (it has stopped answering) or down.
/// </summary>
internal sealed class PeerContacts(ShardCore shard)
{
    /// <summary>Partitions share this many slots. It is prime, so that the partitions of a shard use all.</summary>
    private const int PartitionSlots = 251;

    /// <summary>The slot for messages that may concern any partition.</summary>
    private const int AnyPartition = PartitionSlots;

    private ulong[]?[] _stamps = []; // by node ID and slot; null if this process has not heard from the node
    private readonly ulong[] _vouchedStamps = new ulong[PartitionSlots]; // see TryVouch

    public void OnMessageFrom(ushort from, in PeerMessage message)
    {
        if (from >= _stamps.Length)
            Array.Resize(ref _stamps, from + 1);
        int slot = IsAboutOnePartition(message.Kind) ? message.Partition % PartitionSlots : AnyPartition;
        if (_stamps[from] is null)
            slot = AnyPartition; // an earlier process may have heard from the node
        (_stamps[from] ??= new ulong[PartitionSlots + 1])[slot] = shard.Clock.Latest;
    }

    /// <summary>Whether this process has heard from a node at all.</summary>
    public bool HasHeardFrom(ushort node) => node < _stamps.Length && _stamps[node] is not null;

    /// <summary>
    /// Called before this replica confirms an undecided write of its own to a node that is not a replica. That node
    /// may complete its quorum with any replica, so this counts as contact with all of them. Returns false if one is
    /// down or stalled, because the write's outcome could then not be found.
    /// </summary>
    public bool TryVouch(ushort partition)
    {
        foreach (ushort node in shard.View.Map!.MembersOf(partition))
        {
            if (IsAbsent(node))
                return false;
        }
        OnVouched(partition);
        return true;
    }

    public void OnVouched(ushort partition) => _vouchedStamps[partition % PartitionSlots] = shard.Clock.Latest;

    /// <summary>Whether a node has sent nothing about a partition since the clock reached a timestamp.</summary>
    public bool IsSilentSince(ushort node, ushort partition, ulong stamp)
    {
        int slot = partition % PartitionSlots;
        return _vouchedStamps[slot] < stamp
            && (!HasHeardFrom(node) || Math.Max(_stamps[node]![slot], _stamps[node]![AnyPartition]) < stamp);
    }

    /// <summary>Whether a node is down or stalled, and <see cref="IsSilentSince"/> holds.</summary>
    public bool IsAbsentSince(ushort node, ushort partition, ulong stamp) =>
        IsAbsent(node) && IsSilentSince(node, partition, stamp);

    private bool IsAbsent(ushort node) =>
        node != shard.View.Self && (!shard.View.IsUp(node) || shard.View.IsStalled(node));

    private static bool IsAboutOnePartition(PeerMessageKind kind) => kind is PeerMessageKind.Write
        or PeerMessageKind.WriteReply or PeerMessageKind.Read or PeerMessageKind.ReadReply or PeerMessageKind.Promise
        or PeerMessageKind.Proposal or PeerMessageKind.ProposalRefusal or PeerMessageKind.Follow or PeerMessageKind.Edit
        or PeerMessageKind.Forward or PeerMessageKind.IdentifiedForward or PeerMessageKind.ForwardReply
        or PeerMessageKind.LongReply;
}
