using Torc.Core.Maps;

namespace Torc.Node.Cluster.Messages;

/// <summary>
/// Transfers the cluster map between two nodes when one of them turns out to be behind. One message is the whole
/// <c>map</c>. The other asks for it, and holds the <c>epoch u64</c> of the sender's map. Gossip brings a new map to
/// every node eventually, but a request that needs the map cannot wait for that.
/// </summary>
public static class MapMessages
{
    public static void WriteMap(PeerBuffer to, ClusterMap map)
    {
        map.Encode(to.Begin(PeerMessageKind.Map, PeerFrame.ControlPartition));
        // A map can be large, so release the buffer's extra capacity once it has been sent.
        to.ShrinkAfterUse();
        to.End();
    }

    public static void WriteRequest(PeerBuffer to, ulong epoch)
    {
        to.Begin(PeerMessageKind.MapRequest, PeerFrame.ControlPartition).WriteUInt64(epoch);
        to.End();
    }

    /// <summary>Sends the map if it is newer than the requester's. Returns false if the request is malformed.</summary>
    public static bool TryAnswer(ReadOnlySpan<byte> request, ClusterMap? map, ushort from, Outbox outbox)
    {
        var reader = new ByteReader(request);
        ulong epoch = reader.ReadUInt64();
        if (reader.IsFullyRead && map is not null && map.Epoch > epoch)
            WriteMap(outbox.Immediate(from), map);
        return reader.IsFullyRead;
    }
}
