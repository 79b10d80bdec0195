namespace Torc.Commands.Keys;

/// <summary>
/// The position of a SCAN, encoded in one number so that no node has to keep state:
/// <code>
/// bits 52 .. 16                                                 bits 15 .. 0
/// partition, then the top bits of the key hash to resume from   CRC-16 of the upper bits
/// </code>
/// The partition takes as many of the 37 bits as the partition count needs, and the hash takes the rest. Cursor 0
/// starts a scan and also marks its end. The number stays below 2^53, because JavaScript and other clients that store
/// numbers as doubles would round larger ones. A batch ends only at a position that a cursor can express, and later
/// keys are left for the next call, so that each unchanged key is returned once.
/// </summary>
/// <remarks>
/// The checksum rejects numbers that are not valid cursors. Cursors of Torc's first version had a different layout, and
/// resuming from such a cursor would skip keys. The dashboard shows the cursor divided by 2^53 as a scan's progress.
/// <para>
/// For a cluster client, the checksum is XORed with a seal that is derived from the masters of all slots. The cursor
/// then becomes invalid when a slot moves, because the slot may now be behind the cursor of its new master.
/// </para>
/// </remarks>
internal readonly record struct ScanCursor(int Partition, ulong Hash)
{
    private const int PositionBits = 37;
    private const int CheckBits = 16;

    /// <summary>Decodes a cursor. Returns false if it is out of range or its checksum is wrong.</summary>
    public static bool TryDecode(ulong cursor, int partitionCount, out ScanCursor position, ushort seal = 0)
    {
        ulong packed = cursor >> CheckBits;
        int hashBits = HashBits(partitionCount);
        position = new ScanCursor((int)(packed >> hashBits), packed << (64 - hashBits));
        return cursor == 0 || (packed >> PositionBits == 0 && (ushort)cursor == (Checksum(packed) ^ seal));
    }

    /// <summary>Rounds a hash down to the nearest position that a cursor can encode.</summary>
    public static ulong Align(ulong hash, int partitionCount)
    {
        int dropped = 64 - HashBits(partitionCount);
        return hash >> dropped << dropped;
    }

    public ulong Encode(int partitionCount, ushort seal = 0)
    {
        int hashBits = HashBits(partitionCount);
        ulong packed = (ulong)Partition << hashBits | Hash >> (64 - hashBits);
        return packed << CheckBits | (ushort)(Checksum(packed) ^ seal);
    }

    private static int HashBits(int partitionCount) => PositionBits - System.Numerics.BitOperations.Log2((uint)partitionCount);

    private static ushort Checksum(ulong packed)
    {
        Span<byte> bytes = stackalloc byte[sizeof(ulong)];
        System.Buffers.Binary.BinaryPrimitives.WriteUInt64LittleEndian(bytes, packed);
        return Crc16.Compute(bytes);
    }
}
