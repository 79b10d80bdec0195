using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>
/// The properties of a record that the store keeps counts of. The values are persisted and frozen by a test.
/// </summary>
[Flags]
public enum RecordFlags : byte
{
    None = 0,

    /// <summary>The record represents a delete. It is stored, but not counted as a live key.</summary>
    Tombstone = 1,

    /// <summary>The key or some of its fields have an expiry time (a deadline).</summary>
    HasDeadline = 2,

    /// <summary>
    /// Fields of the row have their own expiry times. This implies <see cref="HasDeadline"/>. Releases before cluster
    /// level 7 (a feature version) reject a record with this flag.
    /// </summary>
    HasFieldDeadlines = 4,
}

/// <summary>
/// A zero-copy view of a record, which is valid until the shard's lock is released or the store is called again. Fields
/// are decoded on demand, because most callers need only two or three.
/// </summary>
/// <remarks>It is filled in place and passed by reference, because copying it costs more than the lookup.</remarks>
public ref struct RecordView
{
    internal ReadOnlySpan<byte> Record;
    internal RecordLocation FoundAt;

    /// <summary>Creates a view of a record that a scan has found.</summary>
    internal RecordView(ulong hash, ReadOnlySpan<byte> record, long endOffset, Segment segment)
    {
        Record = record;
        FoundAt = new RecordLocation { Hash = hash, Segment = segment };
        EndOffset = endOffset;
    }

    public readonly ulong Hash => FoundAt.Hash;

    public readonly ReadOnlySpan<byte> Key => Record.IsEmpty ? default : RecordCodec.Key(Record);

    public readonly ReadOnlySpan<byte> Row => Record.IsEmpty ? default : RecordCodec.Row(Record);

    /// <summary>
    /// The row's in-memory data structure if it is a large row (too large to copy on each update), and otherwise null.
    /// For a large row, <see cref="Row"/> contains only a small placeholder.
    /// </summary>
    public readonly ILargeRow? Large => FoundAt.Segment?.LargeRecord?.MarkUsedAndGetRow();

    /// <summary>Whether there is a <see cref="Large"/> row. This does not mark it as used.</summary>
    public readonly bool IsLarge => FoundAt.Segment?.LargeRecord is not null;

    public readonly Unsigned128 Version => Record.IsEmpty ? default : RecordCodec.Version(Record);

    public readonly RecordFlags Flags => Record.IsEmpty ? default : RecordCodec.Flags(Record);

    /// <summary>
    /// The log offset of the record's end. It is durable once <see cref="ShardStore.DurableOffset"/> reaches this.
    /// </summary>
    public long EndOffset { readonly get; internal set; }

    /// <summary>The log offset of the record's start, which identifies it uniquely.</summary>
    public readonly long Offset => EndOffset - Record.Length;

    /// <summary>
    /// The location to pass to a put of the same key before the lock is released. It is set even if the key was not
    /// found, in which case all other members are empty. Views from a scan have no usable location.
    /// </summary>
    [UnscopedRef]
    public readonly ref readonly RecordLocation Location => ref FoundAt;
}

/// <summary>Receives the records of a <see cref="ShardStore.Scan"/>.</summary>
public interface IScanVisitor
{
    /// <summary>Whether the scan should call <see cref="Wants"/> for each record.</summary>
    bool FiltersKeys => false;

    /// <summary>
    /// Whether to visit the record of a key. It is called in no particular order, and also for keys just outside the
    /// range. A skipped record costs little more than reading its key.
    /// </summary>
    bool Wants(ReadOnlySpan<byte> key) => true;

    /// <summary>Called in ascending order of hash; must not call the store.</summary>
    void Visit(in RecordView record);

    /// <summary>
    /// Reports that the record at a log offset is unreadable. Its hash is unknown, so it may belong to a neighboring
    /// range. Called before the records of the range, and must not call the store. Most visitors only need
    /// <see cref="ScanOutcome.Damaged"/>.
    /// </summary>
    void VisitUnreadable(long offset)
    {
    }
}
