using System.Numerics;
using System.Runtime.InteropServices;
using Torc.Base;
using Torc.Storage.Memory;

namespace Torc.Storage.Directory;

/// <summary>
/// Allocates the memory of a shard's key directories (its hash indexes), as runs of consecutive 64-byte cache lines
/// within huge pages. Lines are addressed by number.
/// <code>
///  chunk   2 MiB, a slot of a NativeArena:  | 512 sheet headers (three sheets) | sheet 3 | sheet 4 | … | sheet 511 |
///  sheet   64 lines (4 KiB), with a 64-bit bitmap of the free lines in its header
///  line    64 aligned bytes. Its 32-bit number is (chunk, index in chunk), which covers 256 GiB; 0 is never used
/// </code>
/// Sheets with free lines are kept in one list per size class, according to their longest free run. An allocation uses
/// the smallest class that fits, so holes are filled before empty sheets are used. Adjacent free runs coalesce
/// automatically, because free lines are bits in a bitmap.
/// <para>
/// A free list per block size would waste memory. Evenly filled directories grow through the block sizes in step, so
/// the freed blocks of one size would sit unused while the next size maps new memory.
/// </para>
/// </summary>
public sealed unsafe class BucketArena : IDisposable
{
    public const int LineBytes = 64;

    /// <summary>The maximum number of lines in one allocation.</summary>
    public const int RunLinesMax = 64;

    private const int ChunkBytes = (int)NativeArena.HugePageBytes;
    private const int LinesPerChunkBits = 15;
    private const int LinesPerChunk = 1 << LinesPerChunkBits;
    private const int SheetsPerChunk = LinesPerChunk / RunLinesMax;
    private const int HeaderSheets = SheetsPerChunk * SheetHeader.Bytes / (RunLinesMax * LineBytes);
    private const long AddressableBytes = (1L << 32) * LineBytes;

    /// <summary>
    /// The number of empty sheets that one insert may need in the worst case: a few consecutive splits, each of which
    /// allocates two regions (leaves of the directory) and a branch of the largest size.
    /// </summary>
    private const int InsertSheetsMax = 16;

    private const uint NoSheet = 0; // sheet 0 holds headers, so it is never in a list

    /// <summary>The size classes in lines, which are all the sizes of a directory's regions and branches.</summary>
    private static readonly int[] RunLengths = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 16, 32, 64];

    /// <summary>
    /// Maps the length of a free run to the largest size class that fits into it, or to -1 if none does.
    /// </summary>
    private static readonly sbyte[] ClassOfRun = MakeClasses();

    private readonly NativeArena _chunks;
    private readonly uint[] _firstOfClass = new uint[RunLengths.Length];
    private byte*[] _chunkStarts = new byte*[4];
    private uint _classesInUse; // a bit for each list that is not empty
    private int _chunkCount;
    private int _openChunks; // the later chunks are being emptied, and their sheets are in no list
    private long _shrinkBelowBytes;
    private int _emptySheets;
    private int _directories;

    /// <param name="bytesMax">
    /// The memory limit of all directories together, rounded down to a multiple of 2 MiB.
    /// </param>
    public BucketArena(long bytesMax)
    {
        Check.That(bytesMax >= ChunkBytes && bytesMax <= AddressableBytes);
        BytesMax = bytesMax;
        _chunks = new NativeArena(ChunkBytes, (int)(bytesMax / ChunkBytes));
        Prefetched = new PrefetchedEntries(this);
    }

    public long BytesMax { get; }

    /// <summary>Native memory held, in use or free.</summary>
    public long MappedBytes => _chunks.MappedBytes;

    /// <summary>Bytes of the lines in use.</summary>
    public long UsedBytes { get; private set; }

    /// <summary>
    /// Whether any single insert is guaranteed to fit within <see cref="BytesMax"/>. Check it before
    /// <see cref="KeyDirectory.Insert"/>.
    /// </summary>
    public bool HasRoom => _emptySheets >= InsertSheetsMax || _openChunks < _chunks.SlotsMax;

    /// <summary>Whether the directories should move out of the closed chunks (<see cref="TryBeginShrink"/>).</summary>
    internal bool IsShrinking => _openChunks < _chunkCount;

    /// <summary>Incremented whenever entries may have moved or been removed, to invalidate cached pointers.</summary>
    internal long LayoutVersion { get; private set; }

    /// <summary>The cache of recently prefetched entries, which all directories share.</summary>
    internal PrefetchedEntries Prefetched { get; }

    public void Dispose() => _chunks.Dispose();

    /// <summary>
    /// Closes the last chunks to allocations if at least half of the memory can be returned to the OS. The caller then
    /// moves every run for which <see cref="IsClosed"/> is true, and calls <see cref="EndShrink"/>.
    /// </summary>
    internal bool TryBeginShrink()
    {
        long keptChunks = ((UsedBytes + (UsedBytes / 2)) / ChunkBytes) + 1;
        if (UsedBytes >= _shrinkBelowBytes || 2 * keptChunks > _chunkCount)
            return false;
        while (_openChunks > keptChunks)
        {
            _openChunks--;
            for (uint sheet = FirstSheetOf(_openChunks); sheet < (_openChunks + 1) * SheetsPerChunk; sheet++)
                RemoveFromList(Header(sheet));
        }
        return true;
    }

    internal bool IsClosed(uint line) => line >> LinesPerChunkBits >= _openChunks;

    /// <summary>Unmaps the closed chunks that are empty now.</summary>
    internal void EndShrink()
    {
        while (IsShrinking && IsEmpty(_chunkCount - 1))
            _chunks.Return(--_chunkCount);
        _chunks.ReleaseFree();
        while (IsShrinking)
            OpenChunk();
        _shrinkBelowBytes = UsedBytes / 2;
        LayoutVersion++;
    }

    /// <summary>Returns the ID for a new directory. IDs start at 1 and are never reused.</summary>
    internal int NextDirectoryId() => ++_directories;

    /// <summary>Records that an entry was removed in place.</summary>
    internal void NoteRemoval() => LayoutVersion++;

    /// <summary>Allocates a run whose length is one of <see cref="RunLengths"/>. The memory is not cleared.</summary>
    internal uint Rent(int lines)
    {
        int wanted = ClassOfRun[lines];
        Check.Deep(RunLengths[wanted] == lines);
        uint lists = _classesInUse >> wanted << wanted;
        while (lists == 0)
        {
            if (!IsShrinking)
                AddChunk();
            OpenChunk();
            lists = _classesInUse >> wanted << wanted;
        }
        uint sheet = _firstOfClass[BitOperations.TrailingZeroCount(lists)];
        SheetHeader* header = Header(sheet);
        int start = BitOperations.TrailingZeroCount(RunStarts(header->Free, lines));
        ChangeFree(sheet, header, header->Free & ~(RunMask(lines) << start));
        UsedBytes += (long)lines * LineBytes;
        return sheet * RunLinesMax + (uint)start;
    }

    internal void Return(uint line, int lines)
    {
        uint sheet = line / RunLinesMax;
        SheetHeader* header = Header(sheet);
        ulong run = RunMask(lines) << (int)(line % RunLinesMax);
        Check.That((header->Free & run) == 0);
        ChangeFree(sheet, header, header->Free | run);
        UsedBytes -= (long)lines * LineBytes;
        LayoutVersion++;
    }

    internal byte* Pointer(uint line) =>
        _chunkStarts[line >> LinesPerChunkBits] + (line & (LinesPerChunk - 1)) * (nuint)LineBytes;

    private static ulong RunMask(int lines) => ulong.MaxValue >> (64 - lines);

    /// <summary>Returns a bit mask of the positions at which a free run of the given length starts.</summary>
    private static ulong RunStarts(ulong free, int lines)
    {
        for (int have = 1; have < lines;)
        {
            int step = Math.Min(have, lines - have);
            free &= free >> step;
            have += step;
        }
        return free;
    }

    private static int LongestRun(ulong free)
    {
        if (free == ulong.MaxValue)
            return 64;
        int length = 0;
        for (; free != 0; free &= free >> 1)
            length++;
        return length;
    }

    private SheetHeader* Header(uint sheet) =>
        (SheetHeader*)_chunkStarts[sheet / SheetsPerChunk] + sheet % SheetsPerChunk;

    private void ChangeFree(uint sheet, SheetHeader* header, ulong free)
    {
        header->Free = free;
        int sizeClass = ClassOfRun[LongestRun(free)];
        if (sizeClass == header->Class || IsClosed(sheet * RunLinesMax))
            return;
        RemoveFromList(header);
        AddToList(sheet, header, sizeClass);
    }

    private void AddToList(uint sheet, SheetHeader* header, int sizeClass)
    {
        header->Class = sizeClass;
        if (sizeClass < 0)
            return;
        header->Previous = NoSheet;
        header->Next = _firstOfClass[sizeClass];
        if (header->Next != NoSheet)
            Header(header->Next)->Previous = sheet;
        _firstOfClass[sizeClass] = sheet;
        _classesInUse |= 1u << sizeClass;
        if (sizeClass == RunLengths.Length - 1)
            _emptySheets++;
    }

    private void RemoveFromList(SheetHeader* header)
    {
        int sizeClass = header->Class;
        if (sizeClass < 0)
            return;
        if (header->Next != NoSheet)
            Header(header->Next)->Previous = header->Previous;
        if (header->Previous != NoSheet)
            Header(header->Previous)->Next = header->Next;
        else
            _firstOfClass[sizeClass] = header->Next;
        if (_firstOfClass[sizeClass] == NoSheet)
            _classesInUse &= ~(1u << sizeClass);
        if (sizeClass == RunLengths.Length - 1)
            _emptySheets--;
    }

    private void AddChunk()
    {
        bool rented = _chunks.TryRent(out int chunk);
        Check.That(rented); // The caller of Insert has checked HasRoom.
        Check.That(chunk == _chunkCount);
        if (chunk == _chunkStarts.Length)
            GrowTable();
        _chunkStarts[chunk] = _chunks.Pointer(chunk);
        _chunkCount++;
        _shrinkBelowBytes = UsedBytes / 2;
        for (uint sheet = FirstSheetOf(chunk); sheet < _chunkCount * SheetsPerChunk; sheet++)
            Header(sheet)->Free = ulong.MaxValue;
    }

    private void OpenChunk()
    {
        int chunk = _openChunks++;
        for (uint sheet = ((uint)_openChunks * SheetsPerChunk) - 1; sheet >= FirstSheetOf(chunk); sheet--)
            AddToList(sheet, Header(sheet), ClassOfRun[LongestRun(Header(sheet)->Free)]);
    }

    private bool IsEmpty(int chunk)
    {
        for (uint sheet = FirstSheetOf(chunk); sheet < (chunk + 1) * SheetsPerChunk; sheet++)
        {
            if (Header(sheet)->Free != ulong.MaxValue)
                return false;
        }
        return true;
    }

    private static uint FirstSheetOf(int chunk) => ((uint)chunk * SheetsPerChunk) + HeaderSheets;

    private void GrowTable()
    {
        var larger = new byte*[_chunkStarts.Length * 2];
        for (int chunk = 0; chunk < _chunkStarts.Length; chunk++)
            larger[chunk] = _chunkStarts[chunk];
        _chunkStarts = larger;
    }

    private static sbyte[] MakeClasses()
    {
        var classes = new sbyte[RunLinesMax + 1];
        for (int run = 0; run < classes.Length; run++)
            classes[run] = (sbyte)(Array.FindLastIndex(RunLengths, length => length <= run));
        return classes;
    }

    [StructLayout(LayoutKind.Sequential, Size = Bytes)]
    private struct SheetHeader
    {
        public const int Bytes = 24;

        public ulong Free;     // a bit for each free line
        public uint Next;      // sheets of the same list
        public uint Previous;
        public int Class;      // the list, as an index of RunLengths; -1 for none
    }
}
