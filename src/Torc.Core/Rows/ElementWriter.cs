using System.Buffers.Binary;

namespace Torc.Core.Rows;

/// <summary>Writes a collection in the packed format that <see cref="ElementReader"/> documents.</summary>
public static class ElementWriter
{
    /// <summary>Writes the header that precedes the elements.</summary>
    public static void WriteHeader(ByteWriter to, int count, bool hasExpiries = false) => Varint.Write(to, (ulong)count << 1 | (hasExpiries ? 1UL : 0UL));

    /// <summary>Writes an element of a list or a set, or the name or the value of a hash field.</summary>
    public static void WriteBytes(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        Varint.Write(to, (ulong)bytes.Length);
        to.Write(bytes);
    }

    /// <summary>Writes a sorted set member with its score.</summary>
    public static void WriteScoredMember(ByteWriter to, double score, ReadOnlySpan<byte> member)
    {
        BinaryPrimitives.WriteDoubleLittleEndian(to.GetSpan(sizeof(double)), score);
        to.Advance(sizeof(double));
        WriteBytes(to, member);
    }

    internal static void WriteExpiry(ByteWriter to, long expiryMs) => Varint.Write(to, (ulong)expiryMs);

    /// <summary>Writes the time of a field or a deadline in an indexed hash (<see cref="HashHeader"/>).</summary>
    internal static void WriteMarkedExpiry(ByteWriter to, byte mark, long expiryMs)
    {
        to.Write([mark, 0]);
        to.WriteInt64(expiryMs);
    }
}
