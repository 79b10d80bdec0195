using System.Runtime.CompilerServices;
using Torc.Core.Rows.Counters;

namespace Torc.Core.Rows;

/// <summary>How the result of a merge relates to its inputs; the caller copies only when it must.</summary>
public enum MergeOutcome
{
    /// <summary>The right row adds nothing, so the result is the left row.</summary>
    KeptLeft,

    /// <summary>The result is the right row, which differs from the left row.</summary>
    TookRight,

    /// <summary>The result differs from both inputs, and was written to the output buffer.</summary>
    Combined,
}

/// <summary>
/// Merges two rows as a CRDT join. It takes the greater base (the last full overwrite or delete), drops everything that
/// this base covers (supersedes), and then takes the newer version of the expiry and of each cell (a separately
/// versioned part of the value).
/// The merge is commutative, associative and idempotent, so replicas that have received the same writes hold the same
/// bytes, regardless of order and duplicates. This holds because a greater base covers everything that a lesser base
/// does, so it makes no difference when covered data is dropped.
/// </summary>
public static class RowMerge
{
    /// <summary>
    /// Merges two rows, appending to <paramref name="into"/> only for <see cref="MergeOutcome.Combined"/>.
    /// <paramref name="max"/> is always set to the result's greatest version.
    /// </summary>
    public static MergeOutcome Merge(in RowView left, in RowView right, ByteWriter into, out Version max)
    {
        max = Version.Max(left.MaxVersion, right.MaxVersion);
        if (right.IsAbsent)
            return MergeOutcome.KeptLeft;
        // Fast path for a plain SET or DEL: a base that is newer than the entire other row replaces it.
        if (left.IsAbsent || right.BaseVersion > left.MaxVersion)
            return MergeOutcome.TookRight;
        if (left.BaseVersion > right.MaxVersion)
            return MergeOutcome.KeptLeft;
        return MergeCells(left, right, into, ref max);
    }

    [MethodImpl(MethodImplOptions.NoInlining)] // inlining would zero its large stack frame on every write
    private static MergeOutcome MergeCells(in RowView left, in RowView right, ByteWriter into, ref Version max)
    {
        if (left.IsChunked || right.IsChunked)
        {
            bool rightWins = left.IsChunked ? Replaces(right, left) : left.Digest != right.Digest && !Replaces(left, right);
            max = rightWins ? right.MaxVersion : left.MaxVersion;
            return rightWins ? MergeOutcome.TookRight : MergeOutcome.KeptLeft;
        }
        bool isLeftDeleted = DeletesWithExpiry(left, right);
        if (isLeftDeleted || DeletesWithExpiry(right, left))
        {
            max = isLeftDeleted ? left.MaxVersion : right.MaxVersion;
            return isLeftDeleted ? MergeOutcome.KeptLeft : MergeOutcome.TookRight;
        }

        RowHead head = MergeHeads(left.Head, right.Head, max);
        // A delete must not hide a later sibling (one of several concurrent values that a key keeps). Replace the
        // delete with a string base at the next version, which supersedes the same versions.
        if (head.Kind == RowKind.None && !head.Supersedes(Version.Max(left.SiblingsVersion, right.SiblingsVersion)))
            head = head with { Base = head.Base.Next, Kind = RowKind.String };
        MergeAnalysis analysis = default;
        analysis.Analyze(left, right, head);
        if (analysis.IsLeft)
            return MergeOutcome.KeptLeft;
        if (analysis.IsRight)
            return MergeOutcome.TookRight;
        Write(left, right, head, analysis, into);
        return MergeOutcome.Combined;
    }

    /// <summary>
    /// Whether a row replaces a chunked row (a large value stored in several records), which is never combined with
    /// another. The caller has already handled a newer base, so only a delete of exactly the chunked row's version, or
    /// a newer value based on that version, replaces it here. A concurrent write that another data center based on an
    /// older version is treated as the earlier write. Replicas that receive such rows in different orders may differ
    /// until they exchange their rows.
    /// </summary>
    private static bool Replaces(in RowView other, in RowView chunked) =>
        other.BaseVersion == chunked.MaxVersion && (other.IsDeleted || (other.MaxVersion > chunked.MaxVersion && other.HasValue));

    /// <summary>
    /// Whether a delete in an active-active database replaces a value together with its later TTL. A combined row could
    /// not keep the delete's <see cref="Lineage"/>, so conflicts would go unreported. If a third write lies between the
    /// delete and the TTL, replicas may differ in that TTL until they exchange their rows.
    /// </summary>
    private static bool DeletesWithExpiry(in RowView delete, in RowView other) =>
        delete is { IsDeleted: true, IsSingleVersion: true } && other is { HasValue: true, HasOnlyNewerExpiry: true }
        && delete.BaseVersion > other.BaseVersion && Lineage.IsIn(delete) && Lineage.IsIn(other);

    /// <summary>
    /// Whether a write (the delta, a partial row) took effect in <paramref name="merged"/>, which must contain every
    /// component that has the delta's greatest version. If not, the write was superseded and must be retried with a new
    /// timestamp.
    /// A write that replaces the entire row must also be the newest component, because otherwise the expiry from an
    /// earlier write with a faster clock would apply to it. A TTL change has no effect on a row that was deleted before
    /// it.
    /// </summary>
    public static bool ContainsWrite(in RowView merged, in RowView delta)
    {
        Version version = delta.MaxVersion;
        if (delta.IsAbsent)
            return true;
        if (delta.BaseVersion == version)
            return merged.MaxVersion == version && merged.BaseVersion == version && merged.Kind == delta.Kind;
        if (merged.IsChunked)
            return false; // a chunked row never includes parts of another row
        if (delta.SiblingsVersion == version)
            // newer values either coexist with this sibling or knowingly replaced it
            return merged.BaseVersion < version;
        bool isDead = merged.Kind == RowKind.None && delta.Kind != RowKind.None;
        if (delta.ExpiryVersion == version && (isDead || merged.ExpiryVersion != version))
            return false;

        RowView.CellEnumerator found = merged.Cells;
        bool more = found.MoveNext();
        foreach (RowCell wanted in delta.Cells)
        {
            if (wanted.Version != version)
                continue;
            while (more && RowCell.CompareKeys(found.Current, wanted) < 0)
                more = found.MoveNext();
            if (!more || RowCell.CompareKeys(found.Current, wanted) != 0 || found.Current.Version != version)
                return false;
        }
        return true;
    }

    private static RowHead MergeHeads(in RowHead left, in RowHead right, Version max)
    {
        RowHead greater = RowHead.CompareBases(left, right) >= 0 ? left : right;
        RowHead expiry = RowHead.CompareExpiries(left, right) >= 0 ? left : right;
        bool isKept = !expiry.Expiry.IsNone && !greater.Supersedes(expiry.Expiry);
        return new RowHead(max, greater.Base, greater.Kind, isKept ? expiry.Expiry : Version.None, isKept ? expiry.ExpiryMs : 0, greater.Attributes);
    }

    private static bool IsDropped(scoped in RowCell cell, in RowHead head, in RowView left, in RowView right) =>
        head.Supersedes(cell.Version) || (cell.Kind == RowKind.Counter
            && (ArchivedTotals.Supersedes(left, cell) || ArchivedTotals.Supersedes(right, cell)));

    private static void Write(in RowView left, in RowView right, in RowHead head, in MergeAnalysis analysis, ByteWriter into)
    {
        bool isShort = RowCodec.IsShort(head, analysis.CellCount, analysis.ValueVersion == head.Max);
        RowCodec.WriteHead(into, head, isShort);
        if (!isShort)
            Varint.Write(into, (ulong)analysis.CellCount);
        var pairs = new CellPairs(left, right);
        while (pairs.MoveNext())
        {
            if (IsDropped(pairs.Greater, head, left, right))
                continue;
            if (isShort)
                into.Write(pairs.Greater.Value);
            else
                RowCodec.WriteCell(into, head, pairs.Greater);
        }
    }

    /// <summary>
    /// The first pass of a merge, which counts the resulting cells and detects whether the result equals an input.
    /// </summary>
    private ref struct MergeAnalysis
    {
        public bool IsLeft, IsRight;
        public int CellCount;
        public Version ValueVersion;

        public void Analyze(in RowView left, in RowView right, in RowHead head)
        {
            IsLeft = left.Head == head;
            IsRight = right.Head == head;
            var pairs = new CellPairs(left, right);
            while (pairs.MoveNext())
            {
                bool isKept = !IsDropped(pairs.Greater, head, left, right);
                IsLeft &= isKept ? pairs.IsLeft : !pairs.InLeft;
                IsRight &= isKept ? pairs.IsRight : !pairs.InRight;
                if (!isKept)
                    continue;
                CellCount++;
                if (pairs.Greater.IsValueOf(head.Kind))
                    ValueVersion = pairs.Greater.Version;
            }
        }
    }

    /// <summary>
    /// Walks the union of two rows' cells in canonical order, yielding the winning cell for each cell key.
    /// </summary>
    private ref struct CellPairs
    {
        private RowView.CellEnumerator _left, _right;
        private bool _moreLeft, _moreRight;

        public CellPairs(in RowView left, in RowView right)
        {
            _left = left.Cells;
            _right = right.Cells;
            _moreLeft = _left.MoveNext();
            _moreRight = _right.MoveNext();
        }

        public RowCell Greater { get; private set; }

        /// <summary>Whether the left row has a cell with the current key.</summary>
        public bool InLeft { get; private set; }

        public bool InRight { get; private set; }

        /// <summary>Whether the left row's cell equals the winning cell.</summary>
        public bool IsLeft { get; private set; }

        public bool IsRight { get; private set; }

        public bool MoveNext()
        {
            if (!_moreLeft && !_moreRight)
                return false;
            int keyOrder = !_moreLeft ? 1 : !_moreRight ? -1 : RowCell.CompareKeys(_left.Current, _right.Current);
            InLeft = keyOrder <= 0;
            InRight = keyOrder >= 0;
            int content = keyOrder != 0 ? -keyOrder : RowCell.CompareContents(_left.Current, _right.Current);
            IsLeft = InLeft && content >= 0;
            IsRight = InRight && content <= 0;
            Greater = IsLeft ? _left.Current : _right.Current;
            if (InLeft)
                _moreLeft = _left.MoveNext();
            if (InRight)
                _moreRight = _right.MoveNext();
            return true;
        }
    }
}
