namespace Torc.Storage.Disk;

/// <summary>A file that cannot be modified. Writes report a full disk, and truncation only hides the end.</summary>
public abstract class ReadOnlyFile(long length) : IDiskFile
{
    public long Length { get; private set; } = length;

    public DiskOutcome Read(long offset, Span<byte> into) => offset + into.Length > Length ? DiskOutcome.ReadFailed : ReadWithin(offset, into);

    public DiskOutcome Write(long offset, ReadOnlySpan<byte> data) => DiskOutcome.Full;

    public DiskOutcome SetLength(long length)
    {
        Length = Math.Min(Length, length);
        return Length == length ? DiskOutcome.Done : DiskOutcome.Full;
    }

    public void Sync()
    {
    }

    public void Dispose()
    {
        Close();
        GC.SuppressFinalize(this);
    }

    /// <summary>Reads a range that is known to be within <see cref="Length"/>.</summary>
    protected abstract DiskOutcome ReadWithin(long offset, Span<byte> into);

    protected virtual void Close()
    {
    }
}
