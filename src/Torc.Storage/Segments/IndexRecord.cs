using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Records;

namespace Torc.Storage.Segments;

/// <summary>
/// The raw layout of a <see cref="SegmentIndex"/> entry, which describes one log record. It is the same in memory and
/// on disk. Recovery reads millions of entries, so it accesses them in place.
/// </summary>
[StructLayout(LayoutKind.Sequential, Pack = 4, Size = SegmentIndex.EntryBytes)]
internal readonly struct IndexRecord
{
    public readonly ulong Hash;
    private readonly ulong _versionLow, _versionHigh;
    private readonly uint _scaledOffset;
    private readonly int _rowLength;
    private readonly uint _keyAndKind;
    private readonly byte _flags, _keyspace;
    private readonly ushort _partition;
    /// <summary>The offset of the key in the index's key section.</summary>
    public readonly int KeyStart;

    public Unsigned128 Version => new(_versionHigh, _versionLow);

    public int Offset => (int)_scaledOffset * RecordCodec.AlignmentBytes;

    public int KeyLength => (int)(_keyAndKind & RecordCodec.KeyBytesMax);

    public RecordKind Kind => (RecordKind)(_keyAndKind >> 24);

    public RecordFlags Flags => (RecordFlags)_flags;

    public byte Keyspace => _keyspace;

    public ushort Partition => _partition;

    public int Size => (int)RecordCodec.SizeOf(KeyLength, _rowLength);
}
