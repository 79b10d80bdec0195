using Torc.Core.Rows.Large;

namespace Torc.Core.Rows.Trees;

/// <summary>
/// Checks that the elements of a hash, a set or a sorted set from a client are in the order in which their B+ trees are
/// searched. A sorted set's main tree (by score) and side tree (by name) must also have the same elements. A strict
/// order by name rules out duplicate names.
/// </summary>
/// <remarks>
/// Looking up each member in the other tree would take a random read, so the trees are compared by the sums of their
/// elements' hashes. The stored sums are not used for that, because a client can choose elements to fit a known hash
/// function. These hashes are seeded with the IDs of the roots, which change with every element.
/// </remarks>
public sealed class OrderAudit(RowKind kind, ReadOnlySpan<byte> header, TreeRoots roots) : IContentAudit
{
    private readonly Sequence _main = new(TreeLayout.MainOf(kind), SeedOf(roots))
    {
        Deadlines = kind == RowKind.Hash ? new DeadlineAudit(HashHeader.Read(header), SeedOf(roots)) : null,
    };

    private readonly Sequence _side = new(TreeLayout.SideOf(kind), SeedOf(roots));

    public bool TryAccept(ReadOnlyMemory<byte> packed, bool isSide) => (isSide ? _side : _main).TryAppend(packed);

    public bool TryEnd() => _main.Deadlines?.IsConsistent != false
        && (kind != RowKind.SortedSet || (roots.Main.Count == roots.Side.Count && _main.Sum == _side.Sum));

    /// <summary>A seed that changes with every element of the trees.</summary>
    public static ulong SeedOf(TreeRoots roots) =>
        StableHash.Hash64([.. roots.Main.Node.Id.ToArray(), .. roots.Side.Node.Id.ToArray()]);

    private sealed class Sequence(TreeLayout layout, ulong seed)
    {
        private TreeKey? _lastKey;
        private ReadOnlyMemory<byte> _lastName;

        /// <summary>Computed only for a sorted set.</summary>
        public ulong Sum { get; private set; }

        public DeadlineAudit? Deadlines { get; init; }

        public bool TryAppend(ReadOnlyMemory<byte> leaf)
        {
            ReadOnlySpan<byte> packed = leaf.Span;
            bool hasScores = layout.Kind == RowKind.SortedSet;
            for (PackedElement element = default; element.MoveNext(layout.Kind, packed);)
            {
                double score = hasScores ? element.Score(packed) : 0;
                TreeKey key = layout.KeyOf(element, packed);
                if (double.IsNaN(score) || !IsAfterLast(key, element.Name(packed)))
                    return false;
                _lastKey = key;
                _lastName = leaf.Slice(element.NameStart, element.NameLength);
                Deadlines?.Add(packed[element.Start..element.End]);
                if (hasScores)
                    Sum += StableHash.Hash64(packed[element.Start..element.End], seed);
            }
            return true;
        }

        private bool IsAfterLast(TreeKey key, ReadOnlySpan<byte> name)
        {
            int order = _lastKey is { } last ? layout.Compare(key, last) : 1;
            return order > 0 || (order == 0 && name.SequenceCompareTo(_lastName.Span) > 0);
        }
    }
}
