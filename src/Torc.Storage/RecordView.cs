using System.Diagnostics.CodeAnalysis;
using Torc.Base;
using Torc.Storage.Large;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Storage;

/// <summary>What the store needs to know of a record to count it. Persisted; frozen by a test.</summary>
[Flags]
public enum RecordFlags : byte
{
    None = 0,

    /// <summary>A delete: kept, but not counted as a live key.</summary>
    Tombstone = 1,

    HasDeadline = 2,

    /// <summary>
    /// Parts of the row have their own deadlines. It implies <see cref="HasDeadline"/>. Releases before cluster level 7
    /// reject a record with this flag.
    /// </summary>
    HasFieldDeadlines = 4,
}

/// <summary>
/// A record where it lies: valid until the lock is left or the store is next called, whichever is first. It is decoded
/// member by member when asked: most callers want two or three.
/// </summary>
/// <remarks>Its maker fills it in place, and it is handed on by reference: a copy of it costs more than the look-up that it tells of.</remarks>
public ref struct RecordView
{
    internal ReadOnlySpan<byte> Record;
    internal RecordPlace FoundAt;

    /// <summary>Of a record that a scan met.</summary>
    internal RecordView(ulong hash, ReadOnlySpan<byte> record, long endOffset, Segment segment)
    {
        Record = record;
        FoundAt = new RecordPlace { Hash = hash, Segment = segment };
        EndOffset = endOffset;
    }

    public readonly ulong Hash => FoundAt.Hash;

    public readonly ReadOnlySpan<byte> Key => Record.IsEmpty ? default : RecordCodec.Key(Record);

    public readonly ReadOnlySpan<byte> Row => Record.IsEmpty ? default : RecordCodec.Row(Record);

    /// <summary>The row, when it is kept in a form of its own; <see cref="Row"/> has its summary then.</summary>
    public readonly ILargeRow? Large => FoundAt.Segment?.Large?.Use();

    /// <summary>Whether there is a <see cref="Large"/> row. This does not mark it as used.</summary>
    public readonly bool IsLarge => FoundAt.Segment?.Large is not null;

    public readonly Unsigned128 Version => Record.IsEmpty ? default : RecordCodec.Version(Record);

    public readonly RecordFlags Flags => Record.IsEmpty ? default : RecordCodec.Flags(Record);

    /// <summary>The log offset after the record: it is durable once <see cref="ShardStore.DurableOffset"/> reached this.</summary>
    public long EndOffset { readonly get; internal set; }

    /// <summary>Where the record begins in the log; no other record ever does.</summary>
    public readonly long Offset => EndOffset - Record.Length;

    /// <summary>For a put of the same key in the same turn. Also that of a key that was not found, all else is empty then. A scan knows no places.</summary>
    [UnscopedRef]
    public readonly ref readonly RecordPlace Place => ref FoundAt;
}

/// <summary>Takes the records of a <see cref="ShardStore.Scan"/>.</summary>
public interface IScanVisitor
{
    /// <summary>Whether <see cref="Wants"/> is to be asked of each record.</summary>
    bool IsChoosy => false;

    /// <summary>
    /// Whether the record of a key is to be visited. It is asked in no order, and of keys next to the range, too. A record that is not wanted costs little more than
    /// the look at its key.
    /// </summary>
    bool Wants(ReadOnlySpan<byte> key) => true;

    /// <summary>Called in ascending order of hash; must not call the store.</summary>
    void Visit(in RecordView record);

    /// <summary>
    /// A record that begins at an offset of the log cannot be read. Its hash is not known, so that it may lie in a neighbouring range. Called before the records of the
    /// range; must not call the store. Most learn enough from <see cref="ScanOutcome.Damaged"/>.
    /// </summary>
    void VisitUnreadable(long offset)
    {
    }
}
