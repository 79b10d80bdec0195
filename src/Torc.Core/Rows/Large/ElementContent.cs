using Torc.Core.Rows.Trees;

namespace Torc.Core.Rows.Large;

/// <summary>An element of a large collection. It is valid until the collection changes.</summary>
/// <param name="packed">The element's bytes.</param>
/// <param name="location">Identifies the element: see <see cref="ElementContent.OffsetOfLocation"/>.</param>
/// <param name="rank">The element's rank, which is set only if the collection is loaded from disk on demand.</param>
internal readonly ref struct FoundElement(ReadOnlySpan<byte> packed, long location, int rank = 0)
{
    public ReadOnlySpan<byte> Packed { get; } = packed;

    public long Location { get; } = location;

    public int Rank { get; } = rank;
}

/// <summary>The elements of a large collection, either all in memory or paged (loaded from disk on demand).</summary>
internal abstract class ElementContent : LargeContent
{
    /// <summary>Whether the elements are sorted by the hashes of their names (<see cref="NameOrder"/>).</summary>
    public abstract bool IsOrderedByName { get; }

    /// <summary>Refuses a command that has collected too many bytes, if the collection is paged.</summary>
    public virtual void CheckMemory(long bytes)
    {
    }

    /// <summary>Finds a field or a member.</summary>
    public abstract bool TryFind(scoped ReadOnlySpan<byte> name, out FoundElement found);

    public abstract FoundElement Find(int rank);

    /// <summary>Returns the offset of the first element in the page that contains an offset.</summary>
    public abstract long PageStartOf(long offset);

    /// <summary>Converts an element's opaque location to its byte offset in the content.</summary>
    public abstract long OffsetOfLocation(long location);

    /// <summary>
    /// Returns the byte offset of the element with a rank. A rank equal to the count gives the total length.
    /// </summary>
    public long OffsetOf(int rank) => rank == 0 ? 0 : rank == Count ? Length : OffsetOfLocation(Find(rank).Location);

    /// <summary>
    /// Returns the rank and the byte offset at which a new element belongs, in a sorted set or in a collection that is
    /// ordered by name.
    /// </summary>
    public abstract (int Rank, long Offset) InsertionPoint(double score, scoped ReadOnlySpan<byte> name);

    /// <summary>The offset for one of many new elements, whose pages would push all others out of a cache.</summary>
    public virtual long BulkInsertionOffset(double score, scoped ReadOnlySpan<byte> name) =>
        InsertionPoint(score, name).Offset;

    /// <summary>
    /// Like the other overload, for a key of <see cref="NameOrder.KeyOf"/>. The key of a deadline can also be found in
    /// a hash whose fields are in insertion order.
    /// </summary>
    public abstract (int Rank, long Offset) InsertionPoint(TreeKey key, scoped ReadOnlySpan<byte> name);

    /// <summary>In a hash, the rank of the first deadline after a time, or the count if there is none.</summary>
    public int RankAfterDeadline(long expiryMs) => InsertionPoint(new TreeKey(0, (ulong)expiryMs + 1), default).Rank;

    /// <summary>Returns a reader that is at the deadline with this rank (<see cref="HashHeader"/>).</summary>
    public ElementReader DeadlineAt(int rank) => PackedElements.Read(RowKind.Hash, Find(rank).Packed);

    /// <summary>
    /// Packs about <paramref name="wanted"/> elements, starting at a cursor. Returns the next cursor, or 0 at the end.
    /// </summary>
    public abstract ulong Scan(ulong cursor, int wanted, ByteWriter packed, out int count);
}
