using System.Diagnostics.CodeAnalysis;

namespace Torc.Core.Maps;

/// <summary>A node's entry in the cluster map.</summary>
/// <param name="Id">Unique in the cluster and never given to another node.</param>
/// <param name="PeerAddress">The "host:port" that peers connect to, as in --first-nodes.</param>
/// <param name="Host">The host name that is advertised to clients.</param>
/// <param name="RespPort">Port of the Redis protocol.</param>
/// <param name="HttpPort">Port of metrics, health and dashboard.</param>
/// <param name="DataCenter">Failure domain; empty when there is only one.</param>
/// <param name="Rack">Failure domain within the data center; empty when there is only one.</param>
/// <param name="Weight">The relative capacity, which is at least 1.</param>
/// <param name="Birth">
/// A random ID that is generated with the node's data directory. A different birth for the same node ID means that the
/// node was wiped.
/// </param>
/// <param name="State">The membership state, which the cluster decides and the node does not report itself.</param>
public sealed record NodeInfo(
    ushort Id, string PeerAddress, string Host, int RespPort, int HttpPort, string DataCenter, string Rack, int Weight, ulong Birth,
    NodeState State = NodeState.Normal)
{
    /// <summary>
    /// The ID of a node that has not joined a cluster yet. No member has an ID above
    /// <see cref="ClusterMap.NodeIdMax"/>.
    /// </summary>
    public const ushort NoId = ushort.MaxValue;

    /// <summary>The maximum <see cref="Weight"/>.</summary>
    public const int WeightMax = 10_000;

    /// <summary>Whether a topology change is removing the node.</summary>
    public bool IsDeparting => State is NodeState.Leaving or NodeState.Gone;

    /// <summary>Whether both entries have the same peer and client addresses.</summary>
    public bool HasSameAddresses(NodeInfo other) => (PeerAddress, Host, RespPort, HttpPort) == (other.PeerAddress, other.Host, other.RespPort, other.HttpPort);

    /// <summary>Returns a copy with the other entry's addresses.</summary>
    public NodeInfo WithAddressesOf(NodeInfo other) =>
        this with { PeerAddress = other.PeerAddress, Host = other.Host, RespPort = other.RespPort, HttpPort = other.HttpPort };

    /// <summary>Returns a copy without addresses. Peers cannot dial such a node, so it must contact them.</summary>
    public NodeInfo WithoutAddresses() => this with { PeerAddress = "", Host = "", RespPort = 0, HttpPort = 0 };

    /// <summary>Writes the node in the cluster map's encoding, without its state.</summary>
    public void Encode(ByteWriter to) => ClusterMapCodec.WriteNode(to, this);

    public static bool TryDecode(ref ByteReader from, [NotNullWhen(true)] out NodeInfo? node) => ClusterMapCodec.TryReadNode(ref from, out node);
}
