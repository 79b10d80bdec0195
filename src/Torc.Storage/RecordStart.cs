using Torc.Base;
using Torc.Storage.Records;

namespace Torc.Storage;

/// <summary>
/// The first bytes of a long record that is only on disk. The record's checksum cannot verify them. The key is verified
/// by the key directory instead, which has its hash for the record's address, but any other member may be corrupt.
/// </summary>
public readonly ref struct RecordStart
{
    private readonly ReadOnlySpan<byte> _bytes;

    internal RecordStart(ulong hash, ReadOnlySpan<byte> bytes, long endOffset)
    {
        _bytes = bytes;
        Hash = hash;
        EndOffset = endOffset;
    }

    public ulong Hash { get; }

    /// <summary>The log offset of the record's end.</summary>
    public long EndOffset { get; }

    public ReadOnlySpan<byte> Key => RecordCodec.Key(_bytes);

    public Unsigned128 Version => RecordCodec.Version(_bytes);

    public RecordFlags Flags => RecordCodec.Flags(_bytes);

    /// <summary>The length of the entire row.</summary>
    public int RowLength => RecordCodec.RowLength(_bytes);

    public ReadOnlySpan<byte> RowStart => _bytes[(RecordCodec.HeaderBytes + RecordCodec.KeyLength(_bytes))..];
}

/// <summary>
/// A visitor that needs no values, so that a scan reads only the start of the long records that are on disk. It reads
/// the rest only if the visitor wants the key, and cannot use the start.
/// </summary>
public interface IKeyScanVisitor : IScanVisitor
{
    /// <summary>Whether this scan may read starts. Otherwise every record is read and verified.</summary>
    bool ReadsStarts { get; }

    /// <summary>
    /// The condition of <see cref="IScanVisitor.Wants"/>, if the store may keep it in order to skip records on disk.
    /// </summary>
    IKeyPattern? KeyPattern { get; }

    /// <summary>Whether the start can stand in for its record. The answer must not change during a call.</summary>
    bool CanUse(in RecordStart start);

    /// <summary>Called instead of <see cref="IScanVisitor.Visit"/>, in the same order.</summary>
    void VisitStart(in RecordStart start);
}
