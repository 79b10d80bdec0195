using System.Diagnostics.CodeAnalysis;

namespace Torc.Core.Membership;

/// <summary>
/// The heartbeat counters in a gossip message or its reply. Node IDs are dense and all counters increase at about the
/// same rate, so IDs are encoded relative to the previous ID, and counters relative to the sender's. An entry usually
/// takes two bytes, or two kilobytes for a thousand nodes. An incarnation identifies one start of a node.
/// <code>
/// +--------------+-------------+-----------------------+---------------+---------+
/// | cluster id 8 | map epoch 8 | sender's incarnation 8 | its counter 8 | count 2 |
/// +--------------+-------------+-----------------------+---------------+---------+
///  entry: (id - previous id) * 2 + has incarnation, varint | sender's counter - counter, zigzag varint |
///         optional incarnation 8
/// </code>
/// IDs are in ascending order, and the first is relative to -1. Varints are LEB128.
/// </summary>
internal sealed class HeartbeatDigest
{
    /// <summary>Higher counters are rejected, so that a bad message cannot make a counter overflow.</summary>
    public const ulong CounterMax = 1UL << 62;

    public readonly record struct Entry(ushort Node, ulong Counter, ulong Incarnation);

    public ulong ClusterId { get; init; }

    public ulong MapEpoch { get; init; }

    public ulong Incarnation { get; init; }

    public ulong Counter { get; init; }

    /// <summary>Sorted by node ID.</summary>
    public List<Entry> Entries { get; } = [];

    public void Encode(ByteWriter to)
    {
        to.WriteUInt64(ClusterId);
        to.WriteUInt64(MapEpoch);
        to.WriteUInt64(Incarnation);
        to.WriteUInt64(Counter);
        to.WriteUInt16((ushort)Entries.Count);
        int previous = -1;
        foreach (Entry entry in Entries)
        {
            Check.That(entry.Node > previous);
            WriteVarint(to, (ulong)(entry.Node - previous) * 2 + (entry.Incarnation == 0 ? 0UL : 1UL));
            long distance = (long)(Counter - entry.Counter);
            WriteVarint(to, (ulong)(distance << 1 ^ distance >> 63));
            if (entry.Incarnation != 0)
                to.WriteUInt64(entry.Incarnation);
            previous = entry.Node;
        }
    }

    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out HeartbeatDigest? digest)
    {
        var from = new ByteReader(bytes);
        digest = new HeartbeatDigest
        {
            ClusterId = from.ReadUInt64(),
            MapEpoch = from.ReadUInt64(),
            Incarnation = from.ReadUInt64(),
            Counter = from.ReadUInt64(),
        };
        int count = from.ReadUInt16();
        bool isValid = count <= Maps.ClusterMap.NodesMax && digest.Counter <= CounterMax;
        long node = -1;
        for (int i = 0; i < count && isValid && !from.Failed; i++)
        {
            ulong head = ReadVarint(ref from), zigzag = ReadVarint(ref from);
            ulong incarnation = (head & 1) == 0 ? 0 : from.ReadUInt64();
            node += (long)(head >> 1 & ushort.MaxValue);
            ulong counter = digest.Counter - (ulong)((long)(zigzag >> 1) ^ -(long)(zigzag & 1));
            isValid = head >> 1 is > 0 and <= ushort.MaxValue && node <= ushort.MaxValue && counter <= CounterMax;
            if (isValid)
                digest.Entries.Add(new Entry((ushort)node, counter, incarnation));
        }
        if (!isValid || !from.IsFullyRead)
            digest = null;
        return digest is not null;
    }

    private static void WriteVarint(ByteWriter to, ulong value)
    {
        for (; value >= 0x80; value >>= 7)
            to.WriteByte((byte)(value | 0x80));
        to.WriteByte((byte)value);
    }

    private static ulong ReadVarint(ref ByteReader from)
    {
        ulong value = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            byte next = from.ReadByte();
            value |= (ulong)(next & 0x7F) << shift;
            if (next < 0x80)
                break;
        }
        return value;
    }
}
