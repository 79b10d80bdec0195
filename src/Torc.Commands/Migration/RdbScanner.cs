using System.Buffers.Binary;
using Torc.Commands.Arrays;
using Torc.Commands.Dumps;

namespace Torc.Commands.Migration;

/// <summary>
/// Finds where a value in an RDB file ends. The file has no length for a whole value, so the scanner follows the
/// value's structure without decoding it. <see cref="ValueDump"/> then decodes those bytes, as it does for RESTORE.
/// </summary>
internal sealed class RdbScanner(SourceInput input)
{
    private const int StreamIdBytes = 16;

    /// <summary>
    /// In the old sorted set encoding, the score lengths 253 to 255 stand for NaN and the infinities.
    /// </summary>
    private const byte FirstSpecialScore = 253;

    private long _savedBytes; // the bytes that compression has saved so far

    private enum ModuleItem : ulong
    {
        End,
        Signed,
        Unsigned,
        Float,
        Double,
        Text,
    }

    /// <summary>The input's offset as if no string were compressed.</summary>
    public long UncompressedOffset => input.Offset + _savedBytes;

    public static bool IsStream(DumpType type) => type is DumpType.OldStream or DumpType.Stream
        or DumpType.StreamWithActivity or DumpType.StreamWithProducers or DumpType.StreamWithReleased;

    public ulong ReadNumber() => NumberFrom(input.ReadByte());

    public byte[] ReadText()
    {
        int start = input.Retained.Length;
        SkipText();
        var reader = new DumpReader(input.Retained[start..], SourceInput.RecordBytesMax);
        byte[] text = reader.Text();
        return reader.IsComplete ? text : throw new InvalidDataException("a compressed string is damaged");
    }

    public void SkipNumbers(int count)
    {
        for (; count > 0; count--)
            ReadNumber();
    }

    /// <summary>
    /// Skips a hash with field TTLs in the format of the Redis 7.4 previews, which lacks the leading minimum expiry
    /// time.
    /// </summary>
    public void SkipPreviewHash(DumpType releasedType)
    {
        if (releasedType == DumpType.HashWithTtls)
            SkipElements(releasedType);
        else
            SkipText();
    }

    public void SkipValue(DumpType type)
    {
        switch (type)
        {
            case DumpType.String or DumpType.ZipMap or DumpType.ZipList or DumpType.IntegerSet
                or DumpType.ZipListSortedSet or DumpType.ZipListHash or DumpType.ListPackHash
                or DumpType.ListPackSortedSet or DumpType.ListPackSet:
                SkipText();
                break;
            case DumpType.ListPackHashWithTtls:
                input.Take(sizeof(long));
                SkipText();
                break;
            case DumpType.List or DumpType.Set or DumpType.OldSortedSet or DumpType.Hash or DumpType.SortedSet
                or DumpType.ZipLists or DumpType.ListPacks or DumpType.ValkeyHashWithTtls:
                SkipElements(type);
                break;
            case DumpType.HashWithTtls:
                input.Take(sizeof(long));
                SkipElements(type);
                break;
            case var _ when IsStream(type):
                SkipElements(type);
                SkipStreamEnd(type);
                break;
            case DumpType.Array:
                ulong count = ReadNumber();
                SkipArrayHead();
                for (; count > 0; count--)
                    SkipElement(type);
                break;
            case DumpType.Module:
                ReadNumber();
                SkipModuleItems();
                break;
            default:
                throw new InvalidDataException($"RDB type {(byte)type} is unknown, so the rest cannot be read. If the "
                    + "key has a type that Torc lacks, delete it from the source");
        }
    }

    /// <summary>Returns whether there was a string among the items.</summary>
    public bool SkipModuleItems()
    {
        bool hasText = false;
        while (true)
        {
            switch ((ModuleItem)ReadNumber())
            {
                case ModuleItem.End:
                    return hasText;
                case ModuleItem.Signed or ModuleItem.Unsigned:
                    ReadNumber();
                    break;
                case ModuleItem.Float:
                    input.Take(sizeof(float));
                    break;
                case ModuleItem.Double:
                    input.Take(sizeof(double));
                    break;
                case ModuleItem.Text:
                    SkipText();
                    hasText = true;
                    break;
                default:
                    throw new InvalidDataException("a module's data is damaged");
            }
        }
    }

    /// <summary>Skips the insert position of an array. <see cref="ArrayDump"/> documents this format.</summary>
    public void SkipArrayHead() => SkipNumbers(ReadNumber() == 0 ? 0 : 1);

    /// <summary>Skips an element, a list's node, or the ID and the listpack of a stream's block.</summary>
    public void SkipElement(DumpType type)
    {
        if (type == DumpType.Array)
        {
            SkipArrayElement();
            return;
        }
        if (type is DumpType.ListPacks or DumpType.HashWithTtls)
            ReadNumber();
        SkipText();
        if (type is DumpType.Hash or DumpType.HashWithTtls or DumpType.ValkeyHashWithTtls || IsStream(type))
            SkipText();
        if (type is DumpType.SortedSet or DumpType.ValkeyHashWithTtls)
            input.Take(sizeof(long));
        if (type == DumpType.OldSortedSet && input.ReadByte() is < FirstSpecialScore and var length)
            input.Take(length);
    }

    /// <summary>Skips everything after a stream's blocks. <see cref="StreamDump"/> documents this format.</summary>
    public void SkipStreamEnd(DumpType type)
    {
        // The length and the last ID; since Redis 7.0 also the first ID, the max deleted ID and the count of added
        // entries. Each ID is two numbers.
        SkipNumbers(type == DumpType.OldStream ? 3 : 8);
        for (ulong groups = ReadNumber(); groups > 0; groups--)
            SkipGroup(type);
        if (type < DumpType.StreamWithProducers)
            return;
        SkipNumbers(2); // the idempotency settings: duration, and IDs per producer
        for (ulong producers = ReadNumber(); producers > 0; producers--)
        {
            SkipText();
            for (ulong entries = ReadNumber(); entries > 0; entries--)
            {
                SkipText();
                SkipNumbers(2); // the entry ID
            }
        }
        SkipNumbers(2); // the counts of added IDs and of duplicates
    }

    private void SkipArrayElement()
    {
        ReadNumber();
        if (ReadNumber() is (ulong)ArrayValueTag.Integer or (ulong)ArrayValueTag.Double)
            input.Take(sizeof(long));
        else
            SkipText();
    }

    private void SkipElements(DumpType type)
    {
        for (ulong left = ReadNumber(); left > 0; left--)
            SkipElement(type);
    }

    private void SkipGroup(DumpType type)
    {
        SkipText();
        // The group's last ID and, since Redis 7.0, its count of entries read.
        SkipNumbers(type == DumpType.OldStream ? 2 : 3);
        for (ulong pending = ReadNumber(); pending > 0; pending--)
        {
            input.Take(StreamIdBytes + sizeof(long));
            ReadNumber();
        }
        for (ulong consumers = ReadNumber(); consumers > 0; consumers--)
        {
            SkipText();
            input.Take(type < DumpType.StreamWithActivity ? sizeof(long) : 2UL * sizeof(long));
            SkipStreamIds();
        }
        if (type == DumpType.StreamWithReleased)
            SkipStreamIds();
    }

    private void SkipStreamIds()
    {
        for (ulong left = ReadNumber(); left > 0; left--)
            input.Take(StreamIdBytes);
    }

    private void SkipText()
    {
        byte first = input.ReadByte();
        ulong length = first switch
        {
            DumpReader.OneByteInteger => sizeof(byte),
            DumpReader.TwoByteInteger => sizeof(short),
            DumpReader.FourByteInteger => sizeof(int),
            DumpReader.CompressedMarker => ReadNumber(),
            _ => NumberFrom(first),
        };
        if (first == DumpReader.CompressedMarker && ReadNumber() is var expanded && expanded > length)
            _savedBytes += (long)Math.Min(expanded - length, SourceInput.RecordBytesMax);
        input.Take(length);
    }

    private ulong NumberFrom(byte first) => first switch
    {
        < 0x40 => first,
        < 0x80 => (ulong)((first & 0x3F) << 8 | input.ReadByte()),
        DumpReader.Number32Marker => BinaryPrimitives.ReadUInt32BigEndian(input.Take(sizeof(uint))),
        DumpReader.Number64Marker => BinaryPrimitives.ReadUInt64BigEndian(input.Take(sizeof(ulong))),
        _ => throw new InvalidDataException("a length is damaged"),
    };
}
