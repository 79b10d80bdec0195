using Torc.Storage.Disk;

namespace Torc.Storage.Segments;

/// <summary>I/O on segment files, which runs outside the shard's lock.</summary>
internal static class SegmentFile
{
    /// <summary>
    /// Creates a segment's file, reusing a spare file if one is given, and syncs its header so that the segment can
    /// become active at any time. A crash can leave a spare file, an empty segment or a segment with a stale header,
    /// which recovery distinguishes by name and header.
    /// </summary>
    public static DiskOutcome Prepare(IDisk disk, string? spare, in SegmentHeader header, out IDiskFile? file)
    {
        string name = FileNames.Segment(header.Sequence);
        if (spare != null)
        {
            disk.Rename(spare, name);
            file = disk.Open(name);
        }
        else
        {
            DiskOutcome created = Create(disk, name, header.SegmentBytes, header.Durability, out file);
            if (created != DiskOutcome.Done)
                return created;
        }
        Span<byte> bytes = stackalloc byte[SegmentHeader.Bytes];
        header.Write(bytes);
        DiskOutcome written = file!.Write(0, bytes);
        if (written == DiskOutcome.Done)
        {
            file.Sync();
            disk.SyncDirectory();
            return DiskOutcome.Done;
        }
        file.Dispose();
        file = null;
        disk.Delete(name);
        return written;
    }

    /// <summary>
    /// Creates a segment-sized file. Filling it with zeros makes later syncs faster, because they need not update the
    /// file's block metadata. That outweighs the cost only if every flush is synced.
    /// </summary>
    public static DiskOutcome Create(IDisk disk, string name, long length, Durability durability, out IDiskFile? file) =>
        durability == Durability.Always ? disk.Create(name, length, out file) : disk.Allocate(name, length, out file);

    /// <summary>
    /// Fills the span from an offset as far as the file can be read. Sectors that cannot be read become 0xFF, which no
    /// checksum accepts. Returns false if there were any.
    /// </summary>
    public static bool ReadLeniently(IDiskFile file, Span<byte> into, int offset = 0)
    {
        const int SectorBytes = 4096;
        if (file.Read(offset, into) == DiskOutcome.Done)
            return true;
        bool isComplete = true;
        while (!into.IsEmpty)
        {
            Span<byte> sector = into[..Math.Min(SectorBytes - (offset % SectorBytes), into.Length)];
            if (file.Read(offset, sector) != DiskOutcome.Done)
            {
                sector.Fill(0xFF);
                isComplete = false;
            }
            into = into[sector.Length..];
            offset += sector.Length;
        }
        return isComplete;
    }
}
