// A vector set of N elements is stored as a list of 3N + 1 parts, each of which begins with its PartTag:
//
//  header   shape | entry slot u32 | elements with attributes u32 | insertions u64
//  N links  for each of the node's levels, from 0 up: count u32 | the neighbors' slots, u32 each
//  N nodes  shape | point | varint length | name | attributes
//  N names  slot u32 | name                                       in ascending order of the names
//
// A slot is a number below N that addresses both a node and its links. The links form an HNSW graph (hierarchical
// navigable small world). They are apart from the nodes, because an insertion changes the links of many neighbors, and
// a write logs whole parts. Every link exists in both directions, as Redis's dumps require, so a removal finds all
// references to its node. It then moves the last node into the free slot, so that the value has no holes.

using System.Buffers.Binary;
using System.Runtime.InteropServices;

namespace Torc.Commands.VectorSets;

internal enum PartTag : byte
{
    Header = 0,
    Links = 1,
    Node = 2,
    Name = 3,
}

/// <param name="Shape">The set's settings.</param>
/// <param name="Entry">The slot at which searches start.</param>
/// <param name="WithAttributes">The number of elements that have attributes.</param>
/// <param name="Insertions">Counts the vectors that were ever linked into the graph.</param>
internal readonly record struct HeaderPart(VectorShape Shape, int Entry, int WithAttributes, long Insertions)
{
    public const int Bytes = 1 + VectorShape.PackedBytes + (2 * sizeof(int)) + sizeof(long);

    public static HeaderPart Read(ReadOnlySpan<byte> part)
    {
        var rest = new ByteReader(part[(1 + VectorShape.PackedBytes)..]);
        return new(VectorShape.Read(part[1..]), (int)rest.ReadUInt32(), (int)rest.ReadUInt32(), rest.ReadInt64());
    }

    public byte[] Pack()
    {
        using var part = new ByteWriter();
        part.WriteByte((byte)PartTag.Header);
        Shape.Write(part);
        part.WriteUInt32((uint)Entry);
        part.WriteUInt32((uint)WithAttributes);
        part.WriteInt64(Insertions);
        return part.Written.ToArray();
    }
}

internal readonly ref struct LinksPart(ReadOnlySpan<byte> part)
{
    /// <summary>The highest level that Redis loads.</summary>
    public const int LevelMax = 15;

    private readonly ReadOnlySpan<int> _numbers = MemoryMarshal.Cast<byte, int>(part[1..]);

    public int TopLevel
    {
        get
        {
            int level = -1;
            for (int at = 0; at < _numbers.Length; at += 1 + _numbers[at])
                level++;
            return level;
        }
    }

    public ReadOnlySpan<int> On(int level)
    {
        int at = 0;
        for (; level > 0; level--)
            at += 1 + _numbers[at];
        return _numbers.Slice(at + 1, _numbers[at]);
    }

    public List<int>[] ToLists()
    {
        var levels = new List<int>[TopLevel + 1];
        for (int level = 0; level < levels.Length; level++)
            levels[level] = [.. On(level)];
        return levels;
    }

    public static List<int>[] Unlinked(int topLevel) =>
        [.. Enumerable.Range(0, topLevel + 1).Select(static _ => new List<int>())];

    public static byte[] Pack(List<int>[] levels)
    {
        byte[] packed = new byte[1 + (sizeof(int) * levels.Sum(static links => 1 + links.Count))];
        packed[0] = (byte)PartTag.Links;
        Span<int> rest = MemoryMarshal.Cast<byte, int>(packed.AsSpan(1));
        foreach (List<int> links in levels)
        {
            rest[0] = links.Count;
            links.CopyTo(rest[1..]);
            rest = rest[(1 + links.Count)..];
        }
        return packed;
    }
}

/// <summary>An element. It repeats the set's shape, because a change feed sees only the parts that changed.</summary>
internal readonly ref struct NodePart
{
    public const int PointAt = 1 + VectorShape.PackedBytes;

    public NodePart(ReadOnlySpan<byte> part)
    {
        Shape = VectorShape.Read(part[1..]);
        var rest = new ByteReader(part[PointAt..]);
        Point = rest.Take(Shape.PointBytes);
        Name = Varint.ReadBytes(ref rest);
        Attributes = rest.TakeRest();
        IsComplete = !rest.Failed;
    }

    public VectorShape Shape { get; }

    public ReadOnlySpan<byte> Point { get; }

    public ReadOnlySpan<byte> Name { get; }

    /// <summary>Empty if the element has none.</summary>
    public ReadOnlySpan<byte> Attributes { get; }

    public bool IsComplete { get; }

    public static byte[] Pack(
        VectorShape shape, ReadOnlySpan<byte> point, ReadOnlySpan<byte> name, ReadOnlySpan<byte> attributes)
    {
        using var part = new ByteWriter();
        part.WriteByte((byte)PartTag.Node);
        shape.Write(part);
        part.Write(point);
        Varint.Write(part, (ulong)name.Length);
        part.Write(name);
        part.Write(attributes);
        return part.Written.ToArray();
    }
}

internal readonly ref struct NamePart(ReadOnlySpan<byte> part)
{
    public const int NameAt = 1 + sizeof(int);

    public int Slot { get; } = BinaryPrimitives.ReadInt32LittleEndian(part[1..]);

    public ReadOnlySpan<byte> Name { get; } = part[NameAt..];

    public static byte[] Pack(int slot, ReadOnlySpan<byte> name)
    {
        byte[] packed = [(byte)PartTag.Name, 0, 0, 0, 0, .. name];
        BinaryPrimitives.WriteInt32LittleEndian(packed.AsSpan(1), slot);
        return packed;
    }
}
