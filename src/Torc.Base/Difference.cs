using System.Buffers.Binary;
using System.Numerics;

namespace Torc.Base;

/// <summary>
/// A binary diff between an old and a new byte string. It consists of the new length as an <c>i32</c>, followed by
/// pieces of this form. All numbers are little-endian:
/// <code>
///   0      4        8       12
///   +------+--------+-------+-------+
///   | from | copied | added | added |  ...
///   | i32  | i32    | i32   | bytes |
///   +------+--------+-------+-------+
/// </code>
/// Each piece copies <c>copied</c> bytes from offset <c>from</c> of the old string, and then appends <c>added</c>
/// literal bytes.
/// </summary>
public static class Difference
{
    private const int HeaderBytes = 4;
    private const int PieceBytes = 12;

    /// <summary>
    /// The shortest match that resynchronizes the two strings after a mismatch. A false match only enlarges the diff.
    /// </summary>
    private const int NeedleBytes = 16;

    /// <summary>How far past a mismatch the search for the next match extends.</summary>
    private const int WindowBytes = 512;

    /// <summary>The maximum number of occurrences that are tried for each search pattern.</summary>
    private const int CandidatesMax = 8;

    /// <summary>The search stops as soon as it finds a match of this length.</summary>
    private const int EnoughBytes = 128;

    /// <summary>
    /// If at most this many bytes remain before the common suffix, they are stored literally without a search.
    /// </summary>
    private const int SmallBytes = 48;

    /// <summary>
    /// Appends the diff. Returns false if it exceeds <paramref name="bytesMax"/> bytes, in which case the caller must
    /// discard the partial output.
    /// </summary>
    public static bool TryWrite(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, int bytesMax, ByteWriter to)
    {
        int begin = to.Length;
        to.WriteUInt32((uint)after.Length);
        for (int from = 0, at = 0; at < after.Length;)
        {
            int copied = before[from..].CommonPrefixLength(after[at..]);
            int nextFrom = from + copied, start = at + copied;
            int next = start == after.Length ? start : FindEnd(before, after, ref nextFrom, start);
            if (to.Length - begin + PieceBytes + next - start > bytesMax)
                return false;
            to.WriteUInt32((uint)from);
            to.WriteUInt32((uint)copied);
            to.WriteUInt32((uint)(next - start));
            to.Write(after[start..next]);
            (from, at) = (nextFrom, next);
        }
        return true;
    }

    /// <summary>
    /// Rebuilds the new string from the old one. Returns false if the diff is malformed or does not fit it.
    /// </summary>
    public static bool TryApply(ReadOnlySpan<byte> before, ReadOnlySpan<byte> difference, ByteWriter after)
    {
        after.Clear();
        if (difference.Length < HeaderBytes)
            return false;
        int length = BinaryPrimitives.ReadInt32LittleEndian(difference);
        for (int at = HeaderBytes; at < difference.Length;)
        {
            if (difference.Length - at < PieceBytes)
                return false;
            int from = BinaryPrimitives.ReadInt32LittleEndian(difference[at..]), copied = BinaryPrimitives.ReadInt32LittleEndian(difference[(at + 4)..]);
            int added = BinaryPrimitives.ReadInt32LittleEndian(difference[(at + 8)..]);
            at += PieceBytes;
            if (from < 0 || copied < 0 || added < 0
                || from > before.Length - copied || added > difference.Length - at
                || copied + (long)added > length - after.Length)
                return false;
            after.Write(before.Slice(from, copied));
            after.Write(difference.Slice(at, added));
            at += added;
        }
        return after.Length == length;
    }

    /// <summary>
    /// Finds where the strings match again after a mismatch. Returns the offset in the new string, and sets
    /// <paramref name="from"/> to the offset in the old string.
    /// </summary>
    private static int FindEnd(ReadOnlySpan<byte> before, ReadOnlySpan<byte> after, ref int from, int at)
    {
        ReadOnlySpan<byte> left = before[from..], right = after[at..];
        int same = CommonSuffixLength(left, right);
        if (right.Length - same > SmallBytes)
        {
            var search = new Search(left, right);
            for (int skipped = 1; skipped < NeedleBytes && !search.IsOver; skipped *= 2)
                search.Try(skipped, skipped);
            for (int skipped = 0; skipped < WindowBytes && !search.IsOver; skipped = Math.Max(NeedleBytes, skipped * 4))
            {
                search.Seek(skipped, inRight: true);
                search.Seek(skipped, inRight: false);
            }
            if (search.MatchLength >= NeedleBytes)
            {
                from += search.FromLeft;
                return at + search.FromRight;
            }
        }
        from = before.Length - same;
        return after.Length - same;
    }

    private static int CommonSuffixLength(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        int max = Math.Min(left.Length, right.Length), same = 0;
        while (max - same >= Vector<byte>.Count
            && new Vector<byte>(left[(left.Length - same - Vector<byte>.Count)..]) == new Vector<byte>(right[(right.Length - same - Vector<byte>.Count)..]))
            same += Vector<byte>.Count;
        while (same < max && left[left.Length - same - 1] == right[right.Length - same - 1])
            same++;
        return same;
    }

    /// <summary>
    /// Finds the longest match that starts near the beginning of both spans. The first match is not always the best,
    /// because it may belong to a different but similar element.
    /// </summary>
    private ref struct Search(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        private readonly ReadOnlySpan<byte> _left = left, _right = right;

        public int FromLeft { get; private set; }

        public int FromRight { get; private set; }

        /// <summary>The length of the best match so far.</summary>
        public int MatchLength { get; private set; }

        public readonly bool IsOver => MatchLength >= EnoughBytes;

        public void Try(int fromLeft, int fromRight)
        {
            if (fromLeft >= _left.Length || fromRight >= _right.Length)
                return;
            int equal = _left[fromLeft..].CommonPrefixLength(_right[fromRight..]);
            if (equal > MatchLength)
                (FromLeft, FromRight, MatchLength) = (fromLeft, fromRight, equal);
        }

        /// <summary>
        /// Takes a pattern at offset <paramref name="skipped"/> of one span, and tries its occurrences in the other.
        /// </summary>
        public void Seek(int skipped, bool inRight)
        {
            ReadOnlySpan<byte> needle = inRight ? _left : _right, haystack = inRight ? _right : _left;
            if (needle.Length - skipped < NeedleBytes)
                return;
            needle = needle.Slice(skipped, NeedleBytes);
            haystack = haystack[..Math.Min(haystack.Length, WindowBytes)];
            for (int start = 0, found = 0; found < CandidatesMax && !IsOver; found++)
            {
                int offset = haystack[start..].IndexOf(needle);
                if (offset < 0)
                    return;
                start += offset;
                Try(inRight ? skipped : start, inRight ? start : skipped);
                start++;
            }
        }
    }
}
