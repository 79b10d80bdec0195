using Torc.Core.Maps;
using Torc.Node.Control;

namespace Torc.Node.Shards;

/// <summary>A shard and one other node.</summary>
internal static class ShardPeers
{
    /// <summary>This shard or another node has no memory or disk space left, so writes may be refused.</summary>
    public static bool IsStorageFull(this Shard shard) => shard.View.HasFullPeer || shard.Parted.Shortage is not null;

    /// <summary>Whether a node is in another data centre than this one.</summary>
    public static bool IsRemote(this Shard shard, ClusterMap map, ushort node) =>
        map.DataCentreCount > 1 && map.PlaceOf(shard.View.Self) >= 0 && map.DataCentreOf(node) != map.DataCentreOf(shard.View.Self);

    /// <summary>The view has changed: of all that were up before, and are not.</summary>
    public static void OnPeersDown(this Shard shard, ClusterView previous)
    {
        foreach (PeerState peer in previous.Peers)
        {
            if (peer.IsUp && !shard.View.IsUp(peer.Node.Id))
                shard.OnPeerDown(peer.Node.Id);
        }
    }

    /// <summary>Tells all that wait for a node that it will not answer.</summary>
    public static void OnPeerDown(this Shard shard, ushort node)
    {
        shard.RemoteWrites.OnPeerDown(node);
        shard.Relays.OnPeerDown(node);
        shard.Unsettled.OnPeerDown(node);
        shard.Operations.PeerDown(node, shard.Pool);
    }
}
