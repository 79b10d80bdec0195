using System.Buffers.Binary;
using Torc.Core.Rows;

namespace Torc.Commands.Sorting;

/// <summary>
/// Packs an element and its weight under BY and ALPHA as a sorted set member that has the order of
/// <see cref="SortKey"/>. The score is 0 for a missing weight, and otherwise 1. The name is
/// <code>weight, with 255 after each 0 | 0 0 | rank u32, big-endian | element</code>
/// </summary>
internal static class TextWeight
{
    private static ReadOnlySpan<byte> End => [0, 0];

    /// <summary>Elements with equal weights are ordered by their ranks, and then by their own bytes.</summary>
    public static void Write(ByteWriter to, byte[]? weight, uint rank, ReadOnlySpan<byte> element)
    {
        using var name = new ByteWriter();
        ReadOnlySpan<byte> rest = weight;
        for (int zero; (zero = rest.IndexOf((byte)0)) >= 0; rest = rest[(zero + 1)..])
        {
            name.Write(rest[..(zero + 1)]);
            name.WriteByte(byte.MaxValue);
        }
        name.Write(rest);
        name.Write(End);
        Span<byte> rankBytes = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(rankBytes, rank);
        name.Write(rankBytes);
        name.Write(element);
        ElementWriter.WriteScoredMember(to, weight is null ? 0 : 1, name.Written);
    }

    public static ReadOnlySpan<byte> ElementOf(ReadOnlySpan<byte> name) =>
        name[(name.IndexOf(End) + End.Length + sizeof(uint))..];
}
