using Torc.Core.Rows;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Shards;

namespace Torc.Simulator.Defects;

/// <summary>
/// Injects a defect: a coordinator runs a forwarded retry in one round trip, without first asking a quorum whether its
/// request ID has already been applied.
/// </summary>
internal sealed class ProposedRetries : FrameTampering
{
    public override void Deliver(Shard shard, ushort from, in PeerMessage message)
    {
        if (message.Kind == PeerMessageKind.IdentifiedForward && RetryOf(shard, message) is { } retry)
        {
            retry.OriginNode = from;
            retry.RequestId = RequestId.None;
            shard.Pool.TakeOneRound().Begin(retry);
        }
        else
        {
            shard.OnPeerMessage(from, message);
        }
    }

    private static Request? RetryOf(Shard shard, in PeerMessage message)
    {
        var request = new Request();
        bool isRetry = shard.View.Map is { } map
            && IdentifiedForwardMessage.TryRead(message, shard.Commands, map, request)
            && request is { Kind: CommandKind.ReadModifyWrite, MayBeApplied: true };
        return isRetry && shard.KeyGate.HolderOf(request.DbKeyHash) is null ? request : null;
    }
}
