using System.Collections.Concurrent;

namespace Torc.Node.Cluster.Links;

/// <summary>The part of the link handshake that describes the port on which a node emulates Redis Sentinel.</summary>
/// <param name="Port">The advertised port.</param>
/// <param name="StartedMs">When the node started, by its own wall clock.</param>
public sealed record SentinelInfo(int Port, long StartedMs)
{
    internal const int Bytes = sizeof(ushort) + sizeof(long);

    /// <summary>
    /// The advertised port on which the node reports the role of a replica, or 0. Messages carry it as a separate
    /// field, because older versions do not know it.
    /// </summary>
    public int ReplicaPort { get; init; }

    internal void Encode(ByteWriter to)
    {
        to.WriteUInt16((ushort)Port);
        to.WriteInt64(StartedMs);
    }

    internal static SentinelInfo? Decode(ref ByteReader from) =>
        new SentinelInfo(from.ReadUInt16(), from.ReadInt64()) is { Port: > 0 } info ? info : null;
}

/// <summary>Each peer's <see cref="SentinelInfo"/>, or null if it has no Sentinel port. Thread-safe.</summary>
public sealed class SentinelPeers
{
    private readonly ConcurrentDictionary<ushort, SentinelInfo?> _peers = new();

    public SentinelInfo? this[ushort node]
    {
        get => _peers.GetValueOrDefault(node);
        set => _peers[node] = value;
    }
}
