using System.Runtime.InteropServices;
using Torc.Base;

namespace Torc.Storage.Memory;

/// <summary>
/// Allocates aligned, zero-filled anonymous memory. On Linux it uses mmap, with madvise to request huge pages and to
/// prefault pages. Portable mode, which avoids Linux system calls, uses the C allocator and guarantees neither.
/// </summary>
internal static unsafe partial class MemoryMap
{
    private const int ProtectRead = 1, ProtectWrite = 2;
    private const int MapPrivate = 2, MapAnonymous = 0x20;
    private const int AdviseDontNeed = 4, AdviseHugePage = 14, AdviseNoHugePage = 15, AdvisePopulateWrite = 23;
    private const nint MapFailed = -1;

    /// <summary>
    /// Turns off huge pages and populating. The tests and the simulator set it, because they open thousands of nearly
    /// empty stores, and the kernel would clear several megabytes for each one.
    /// </summary>
    private static readonly bool IsLazy = AppContext.TryGetSwitch("Torc.Storage.LazyMemory", out bool isOn) && isOn;

    /// <summary>Allocates memory. Returns null if the system is out of memory.</summary>
    public static byte* Map(long bytes, long alignmentBytes)
    {
        Check.That(bytes > 0 && long.IsPow2(alignmentBytes));
        if (PortableMode.IsOn)
            return MapPortable(bytes, alignmentBytes);

        // Map more than requested, and then unmap the excess before and after the aligned range.
        nint paddedBytes = checked((nint)(bytes + alignmentBytes));
        nint start = MapPages(0, paddedBytes, ProtectRead | ProtectWrite, MapPrivate | MapAnonymous, -1, 0);
        if (start == MapFailed)
            return null;
        nint aligned = (start + (nint)alignmentBytes - 1) & ~((nint)alignmentBytes - 1);
        nint end = aligned + (nint)((bytes + Environment.SystemPageSize - 1) & ~((long)Environment.SystemPageSize - 1));
        if (aligned > start)
            _ = UnmapPages(start, aligned - start);
        if (end < start + paddedBytes)
            _ = UnmapPages(end, start + paddedBytes - end);
        // This is only advice, so the error from a kernel without huge pages is ignored.
        _ = Advise(aligned, (nint)bytes, IsLazy ? AdviseNoHugePage : AdviseHugePage);
        return (byte*)aligned;
    }

    public static void Unmap(byte* start, long bytes)
    {
        if (!PortableMode.IsOn)
            Check.That(UnmapPages((nint)start, (nint)bytes) == 0);
        else
            NativeMemory.Free(((void**)start)[-1]);
    }

    /// <summary>Prefaults a page-aligned range without changing its contents, to avoid page faults later.</summary>
    public static void Populate(byte* start, long bytes)
    {
        if (IsLazy || (!PortableMode.IsOn && Advise((nint)start, (nint)bytes, AdvisePopulateWrite) == 0))
            return;
        for (long offset = 0; offset < bytes; offset += Environment.SystemPageSize)
            Volatile.Write(ref start[offset], Volatile.Read(ref start[offset]));
    }

    /// <summary>
    /// Returns the pages of a page-aligned range to the OS. The range stays mapped and reads as zeros. Portable mode
    /// can only zero the range.
    /// </summary>
    public static void Discard(byte* start, long bytes)
    {
        if (!PortableMode.IsOn)
            Check.That(Advise((nint)start, (nint)bytes, AdviseDontNeed) == 0);
        else
            ClearUsedPages(start, bytes);
    }

    /// <summary>Skips pages of zeros, because writing to an untouched page would make it resident.</summary>
    private static void ClearUsedPages(byte* start, long bytes)
    {
        for (long offset = 0; offset < bytes; offset += Environment.SystemPageSize)
        {
            var page = new Span<byte>(start + offset, (int)Math.Min(Environment.SystemPageSize, bytes - offset));
            if (page.ContainsAnyExcept((byte)0))
                page.Clear();
        }
    }

    /// <summary>
    /// Aligns a block from calloc, which leaves untouched pages out of physical memory. An aligned allocation would
    /// have to be cleared in full. The block's address is stored just before the aligned range.
    /// </summary>
    private static byte* MapPortable(long bytes, long alignmentBytes)
    {
        try
        {
            void* block = NativeMemory.AllocZeroed((nuint)(bytes + alignmentBytes + sizeof(void*)));
            var start = (byte*)(((long)block + sizeof(void*) + alignmentBytes - 1) & -alignmentBytes);
            ((void**)start)[-1] = block;
            return start;
        }
        catch (OutOfMemoryException)
        {
            return null;
        }
    }

    [LibraryImport("libc", EntryPoint = "mmap")]
    private static partial nint MapPages(nint address, nint length, int protection, int flags, int file, nint offset);

    [LibraryImport("libc", EntryPoint = "munmap")]
    private static partial int UnmapPages(nint address, nint length);

    [LibraryImport("libc", EntryPoint = "madvise")]
    private static partial int Advise(nint address, nint length, int advice);
}
