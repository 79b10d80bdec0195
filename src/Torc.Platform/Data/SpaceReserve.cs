using Torc.Storage.Disk;

namespace Torc.Platform.Data;

/// <summary>
/// A file that reserves disk space for a data directory's small metadata files. When a write finds the disk full, the
/// reserve shrinks by the size of the write, and it grows back as soon as space is free. Without it, a member with a
/// full disk could not save a cluster map, and would block every cluster change.
/// </summary>
/// <remarks>
/// Replacing a file needs space for both versions only briefly, and the reserve then immediately reclaims the old
/// version's space. It therefore lasts for any number of replacements on a full disk, unless another writer repeatedly
/// takes the freed space within that short window. Thread-safe.
/// </remarks>
internal sealed class SpaceReserve : IDisposable
{
    public const string FileName = "RESERVE";
    public const int Bytes = 1 << 20;

    /// <summary>The unit in which the reserve shrinks and grows.</summary>
    private const int PieceBytes = 64 << 10;

    private readonly byte[] _piece = new byte[PieceBytes];
    private readonly Lock _gate = new();
    private readonly IDisk _disk;
    private IDiskFile? _file;
    private bool _isDisposed;

    /// <summary>Opens the reserve file of an earlier run, if there is one, without changing it.</summary>
    public SpaceReserve(IDisk disk)
    {
        _disk = disk;
        if (disk.List().Any(static file => file.Name == FileName))
            _file = disk.Open(FileName);
    }

    /// <summary>Whether the reserve has its full size.</summary>
    public bool IsFullyReserved => _file is { Length: >= Bytes };

    /// <summary>
    /// Whether allocated space is guaranteed on a type of file system. Those that copy on write need free blocks even
    /// to overwrite a file.
    /// </summary>
    public static bool IsReliableOn(string format) => format is not ("zfs" or "btrfs" or "bcachefs");

    /// <summary>
    /// Replaces a file like <see cref="ReplacedFile.Write"/>, but uses reserved space if the disk is full.
    /// </summary>
    public DiskOutcome Write(string name, ReadOnlySpan<byte> bytes)
    {
        lock (_gate)
        {
            DiskOutcome outcome = ReplacedFile.Write(_disk, name, bytes);
            while (outcome == DiskOutcome.Full && TryShrink(bytes.Length))
                outcome = ReplacedFile.Write(_disk, name, bytes);
            Fill();
            return outcome;
        }
    }

    /// <summary>
    /// Grows the reserve to its full size, as far as free space allows. Does nothing while a write is in progress.
    /// </summary>
    public void TryFill()
    {
        if (!_gate.TryEnter())
            return;
        try
        {
            if (!_isDisposed)
                Fill();
        }
        finally
        {
            _gate.Exit();
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _file?.Dispose();
        }
    }

    private bool TryShrink(int bytes)
    {
        if (_file is not { Length: > 0 })
            return false;
        long pieces = (bytes + PieceBytes - 1) / PieceBytes;
        return _file.SetLength(Math.Max(0, _file.Length - pieces * PieceBytes)) == DiskOutcome.Done;
    }

    private void Fill()
    {
        if (_file is null && _disk.Create(FileName, 0, out _file) != DiskOutcome.Done)
            return;
        while (_file!.Length < Bytes)
        {
            // Random bytes, because a file system that compresses would store zeros in no space at all.
            Span<byte> piece = _piece.AsSpan(0, (int)Math.Min(PieceBytes, Bytes - _file.Length));
            Random.Shared.NextBytes(piece);
            if (_file.Write(_file.Length, piece) != DiskOutcome.Done)
                return;
        }
    }
}
