using System.Buffers.Binary;

namespace Torc.Core.Rows;

/// <summary>Writes a collection in the packed format that <see cref="ElementReader"/> documents.</summary>
public static class ElementWriter
{
    /// <summary>Writes the header that precedes the elements.</summary>
    public static void Header(ByteWriter to, int count, bool hasExpiries = false) => Varint.Write(to, (ulong)count << 1 | (hasExpiries ? 1UL : 0UL));

    /// <summary>Writes an element of a list or a set, or the name or the value of a hash field.</summary>
    public static void Bytes(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        Varint.Write(to, (ulong)bytes.Length);
        to.Write(bytes);
    }

    /// <summary>Writes a sorted set member with its score.</summary>
    public static void Scored(ByteWriter to, double score, ReadOnlySpan<byte> member)
    {
        BinaryPrimitives.WriteDoubleLittleEndian(to.GetSpan(sizeof(double)), score);
        to.Advance(sizeof(double));
        Bytes(to, member);
    }

    internal static void Expiry(ByteWriter to, long expiryMs) => Varint.Write(to, (ulong)expiryMs);
}
