using System.Runtime.InteropServices;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Trees;

namespace Torc.Commands.VectorSets;

/// <summary>
/// Checks in one pass that untrusted parts form a vector set, because the commands rely on its invariants. References
/// between parts are compared by sums of hashes, as in <see cref="OrderAudit"/>: each link must be cancelled by its
/// reverse, and each node by its name.
/// </summary>
/// <param name="parts">The number of parts that the value declares.</param>
/// <param name="seed">A hash of the whole value, so that a client cannot choose parts whose hashes cancel.</param>
internal sealed class VectorSetAudit(int parts, ulong seed) : IContentAudit
{
    private readonly int _count = parts / VectorRow.PartsPerElement;
    private readonly HashSet<int> _neighbors = [];
    private HeaderPart _header;
    private byte[]? _lastName;
    private int _rank, _withAttributes;
    private ulong _linkSum, _nameSum;

    public static bool IsValid(ReadOnlySpan<byte> value)
    {
        var reader = new ElementReader(RowKind.VectorSet, value, 0);
        var audit = new VectorSetAudit(reader.Remaining, StableHash.Hash64(value));
        return audit.TryAcceptAll(value[reader.NextOffset..]) && audit.TryEnd();
    }

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide) => !isSide && TryAcceptAll(packed.Span);

    public bool TryEnd() => _rank == parts && parts == 1 + (VectorRow.PartsPerElement * _count) && _count > 0
        && _linkSum == 0 && _nameSum == 0 && _withAttributes == _header.WithAttributes;

    private bool TryAcceptAll(ReadOnlySpan<byte> packed)
    {
        for (; PackedElements.TryTake(RowKind.VectorSet, ref packed, out ElementReader part); _rank++)
        {
            if (_count == 0 || part.Name.IsEmpty || !TryAcceptPart(part.Name))
                return false;
        }
        return true;
    }

    private bool TryAcceptPart(ReadOnlySpan<byte> part)
    {
        (int section, int index) = _rank == 0 ? (-1, 0) : Math.DivRem(_rank - 1, _count);
        return part[0] == section + 1 && (PartTag)part[0] switch
        {
            PartTag.Header => TryAcceptHeader(part),
            PartTag.Links => (part.Length - 1) % sizeof(int) == 0
                && TryAcceptLinks(index, MemoryMarshal.Cast<byte, int>(part[1..])),
            PartTag.Node => part.Length > NodePart.PointAt && TryAcceptNode(index, new NodePart(part)),
            PartTag.Name => part.Length >= NamePart.NameAt && TryAcceptName(new NamePart(part)),
            _ => false,
        };
    }

    private bool TryAcceptHeader(ReadOnlySpan<byte> part)
    {
        if (part.Length != HeaderPart.Bytes)
            return false;
        _header = HeaderPart.Read(part);
        return _header.Shape.IsValid && (uint)_header.Entry < _count;
    }

    private bool TryAcceptLinks(int slot, ReadOnlySpan<int> numbers)
    {
        int level = 0;
        for (; !numbers.IsEmpty; numbers = numbers[(1 + numbers[0])..], level++)
        {
            int countMax = Math.Min(numbers.Length - 1, _header.Shape.LinksMax(level));
            if (level > LinksPart.LevelMax || (uint)numbers[0] > countMax)
                return false;
            _neighbors.Clear();
            foreach (int neighbor in numbers.Slice(1, numbers[0]))
            {
                if ((uint)neighbor >= _count || neighbor == slot || !_neighbors.Add(neighbor))
                    return false;
                _linkSum += HashOf(slot, neighbor, level) - HashOf(neighbor, slot, level);
            }
        }
        return level > 0;
    }

    private bool TryAcceptNode(int slot, NodePart node)
    {
        _nameSum += HashOf(slot, node.Name);
        _withAttributes += node.Attributes.IsEmpty ? 0 : 1;
        return node.IsComplete && node.Shape == _header.Shape;
    }

    private bool TryAcceptName(NamePart name)
    {
        if ((uint)name.Slot >= _count || (_lastName is not null && name.Name.SequenceCompareTo(_lastName) <= 0))
            return false;
        _nameSum -= HashOf(name.Slot, name.Name);
        _lastName = name.Name.ToArray();
        return true;
    }

    private ulong HashOf(int from, int to, int level) =>
        StableHash.Combine(StableHash.Combine(seed, ((ulong)from << 32) | (uint)to), (ulong)level);

    private ulong HashOf(int slot, ReadOnlySpan<byte> name) =>
        StableHash.Combine(StableHash.Hash64(name, seed), (ulong)slot);
}
