using Torc.Base;

namespace Torc.Storage.Directory;

/// <summary>
/// An eight-byte pointer to a region (leaf) or branch of a <see cref="KeyDirectory"/>. It includes the target's
/// metadata, so a lookup reads no header before the bucket. Zero is an empty region that covers all hashes.
/// <code>
///  bits  0..31  line     the first cache line in the BucketArena; 0 if the region has no buckets
///       32..36  buckets  the number of buckets in a region: 0..12
///       37..43  depth    the length of the hash prefix that all keys in the subtree share: 0..60
///       44..48  spent    the leading bits of a region's tags (partial hashes) that are in that prefix: 0..20
///       49..55  count    the number of entries in a region, excluding overflow buckets: 0..84
///       56..59  fanout   a branch has 2^fanout links; 0 for a region
/// </code>
/// </summary>
internal readonly record struct Link(ulong Word)
{
    public uint FirstCacheLine => (uint)Word;

    public int BucketCount => (int)(Word >> 32) & 0x1F;

    public int Depth => (int)(Word >> 37) & 0x7F;

    /// <summary>The <c>spent</c> field of the layout above.</summary>
    public int TagBitsInPrefix => (int)(Word >> 44) & 0x1F;

    public int Count => (int)(Word >> 49) & 0x7F;

    public int FanoutBits => (int)(Word >> 56) & 0xF;

    public bool IsBranch => Word >> 56 != 0;

    /// <summary>The first hash bit that the region's tags hold.</summary>
    public int TagStart => Depth - TagBitsInPrefix;

    public static Link Region(uint line, int buckets, int depth, int spent, int count)
    {
        Check.Deep(buckets <= 0x1F && depth <= 0x7F && spent <= depth && spent <= 0x1F && count <= 0x7F);
        return new Link(line | (ulong)buckets << 32 | (ulong)depth << 37 | (ulong)spent << 44 | (ulong)count << 49);
    }

    public static Link Branch(uint line, int fanoutBits, int depth)
    {
        Check.Deep(fanoutBits is > 0 and <= 0xF && depth <= 0x7F);
        return new Link(line | (ulong)depth << 37 | (ulong)fanoutBits << 56);
    }

    public Link WithCount(int count) => new((Word & ~(0x7FUL << 49)) | (ulong)count << 49);

    /// <summary>Returns the index of this branch's link for a hash.</summary>
    public int IndexOf(ulong hash) => (int)(hash << Depth >> (64 - FanoutBits));

    /// <summary>
    /// Returns how many adjacent links of this branch point to <paramref name="child"/>. There are several if the
    /// child's prefix is shorter than the hash bits that the branch resolves.
    /// </summary>
    public int LinkCountTo(Link child) => 1 << (Depth + FanoutBits - child.Depth);
}
