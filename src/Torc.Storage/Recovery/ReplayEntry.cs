using System.Runtime.InteropServices;
using Torc.Storage.Records;

namespace Torc.Storage.Recovery;

/// <summary>A compact description of a log record, which recovery sorts to rebuild a key directory.</summary>
[StructLayout(LayoutKind.Sequential)]
internal readonly unsafe struct ReplayEntry(ulong hash, long address, RecordKind kind, RecordFlags flags, byte* key, int keyLength, int size)
{
    private const int AddressBits = 40;
    private const int FlagsShift = 40, KindShift = 48;

    private readonly ulong _word = (ulong)address | (ulong)flags << FlagsShift | (ulong)kind << KindShift;
    private readonly byte* _key = key;
    private readonly int _keyLength = keyLength;

    public readonly ulong Hash = hash;

    /// <summary>
    /// The size of the record. For a Forget record (a key removal), it is instead an index into the
    /// <see cref="ReplayBatch"/>'s list of removal offsets.
    /// </summary>
    public readonly int Size = size;

    public long Address => (long)(_word & ((1UL << AddressBits) - 1));

    public RecordFlags Flags => (RecordFlags)(byte)(_word >> FlagsShift);

    public RecordKind Kind => (RecordKind)(byte)(_word >> KindShift);

    /// <summary>Points into the segment's index or into the batch, and is valid as long as the batch.</summary>
    public ReadOnlySpan<byte> Key => new(_key, _keyLength);

    public byte* KeyPointer => _key;
}
