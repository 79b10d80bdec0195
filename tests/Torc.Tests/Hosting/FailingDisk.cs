using Torc.Storage.Disk;

namespace Torc.Tests.Hosting;

/// <summary>
/// Wraps a disk so that a test can make syncs fail, make writes report a full disk, or block writes. It also records
/// all bytes that were written.
/// </summary>
internal sealed class FailingDisk(IDisk disk) : IDisk
{
    private readonly Lock _gate = new();
    private readonly MemoryStream _written = new();
    private readonly ManualResetEventSlim _mayWrite = new(true);
    private volatile TaskCompletionSource _writeWaits = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _failing, _isFull;

    public long FreeBytes => disk.FreeBytes;

    public void FailSyncs() => _failing = true;

    /// <summary>Makes later writes report a full disk. Creating a file still succeeds.</summary>
    public void FillUp() => _isFull = true;

    public void MakeSpace() => _isFull = false;

    /// <summary>Blocks later writes. The returned task completes when the first write is blocked.</summary>
    public Task HoldWrites()
    {
        _mayWrite.Reset();
        return _writeWaits.Task;
    }

    public void ReleaseWrites() => _mayWrite.Set();

    /// <summary>Returns true if a completed write contained these bytes.</summary>
    public bool HasWritten(ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
            return _written.GetBuffer().AsSpan(0, (int)_written.Length).IndexOf(bytes) >= 0;
    }

    public IReadOnlyList<DiskFileInfo> List() => disk.List();

    public IDiskFile Open(string name) => new FailingFile(this, disk.Open(name));

    public DiskOutcome Create(string name, long length, out IDiskFile? file)
    {
        DiskOutcome outcome = disk.Create(name, length, out IDiskFile? created);
        file = created is null ? null : new FailingFile(this, created);
        return outcome;
    }

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void Delete(string name) => disk.Delete(name);

    public void SyncDirectory() => disk.SyncDirectory();

    private DiskOutcome Write(IDiskFile file, long offset, ReadOnlySpan<byte> data)
    {
        if (_isFull)
            return DiskOutcome.Full;
        if (!_mayWrite.IsSet)
            _writeWaits.TrySetResult();
        _mayWrite.Wait();
        DiskOutcome outcome = file.Write(offset, data);
        lock (_gate)
            _written.Write(data);
        return outcome;
    }

    private sealed class FailingFile(FailingDisk owner, IDiskFile file) : IDiskFile
    {
        public long Length => file.Length;

        public DiskOutcome Write(long offset, ReadOnlySpan<byte> data) => owner.Write(file, offset, data);

        public DiskOutcome Read(long offset, Span<byte> into) => file.Read(offset, into);

        public bool TryReadCached(long offset, Span<byte> into) => file.TryReadCached(offset, into);

        public DiskOutcome SetLength(long length) => file.SetLength(length);

        public void Dispose() => file.Dispose();

        public void Sync()
        {
            if (owner._failing)
                throw new DiskFailedException("injected sync failure");
            file.Sync();
        }
    }
}
