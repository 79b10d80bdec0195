using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Shards;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// Records the shard's hybrid clock after each message from a peer. <see cref="Paxos.OutcomeCheck"/> uses this when it
/// determines whether an earlier attempt of a request was committed. A peer that has been silent since before the
/// request began cannot have formed a quorum for it with this node, so the check need not wait for that peer. A peer is
/// stalled if it has stopped answering but does not count as down yet.
/// </summary>
internal sealed class PeerContacts(ShardCore shard)
{
    private ulong[] _stamps = []; // by node ID; 0 if this process has not heard from the node

    public void OnMessageFrom(ushort from)
    {
        if (from >= _stamps.Length)
            Array.Resize(ref _stamps, from + 1);
        _stamps[from] = shard.Clock.Latest;
    }

    public bool HasStalledSinceBefore(ushort node, Request request)
    {
        // The ID of a retried SET contains no time, so the timestamp of its first attempt is used.
        ulong began = request.RequestId.HasTime ? request.RequestId.Number : request.Attempt.SupersededVersion.Stamp;
        return shard.View.IsStalled(node) && node < _stamps.Length && _stamps[node] > 0 && _stamps[node] < began;
    }
}
