using System.Buffers.Binary;

namespace Torc.Core.Cells;

/// <summary>Writes the parts that <see cref="ElementReader"/> draws.</summary>
public static class ElementWriter
{
    /// <summary>What packed elements begin with.</summary>
    public static void Header(ByteWriter to, int count, bool hasDeadlines = false) => Varint.Write(to, (ulong)count << 1 | (hasDeadlines ? 1UL : 0UL));

    /// <summary>An element of a list or a set; the name or the value of a field.</summary>
    public static void Bytes(ByteWriter to, ReadOnlySpan<byte> bytes)
    {
        Varint.Write(to, (ulong)bytes.Length);
        to.Write(bytes);
    }

    /// <summary>A member of a sorted set.</summary>
    public static void Scored(ByteWriter to, double score, ReadOnlySpan<byte> member)
    {
        BinaryPrimitives.WriteDoubleLittleEndian(to.GetSpan(sizeof(double)), score);
        to.Advance(sizeof(double));
        Bytes(to, member);
    }

    internal static void Deadline(ByteWriter to, long deadlineMs) => Varint.Write(to, (ulong)deadlineMs);
}
