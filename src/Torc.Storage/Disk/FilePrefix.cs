namespace Torc.Storage.Disk;

/// <summary>A read-only view of the first bytes of a file, which it owns.</summary>
internal sealed class FilePrefix(IDiskFile file, long length, Action? beforeRead = null) : ReadOnlyFile(length)
{
    protected override DiskOutcome ReadWithin(long offset, Span<byte> into)
    {
        beforeRead?.Invoke();
        return file.Read(offset, into);
    }

    protected override void Close() => file.Dispose();
}
