using Microsoft.Win32.SafeHandles;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;

namespace Torc.Cli.Restore;

/// <summary>
/// Assembles one log segment of a backup from its stored pieces in a local file. A piece that the file already has,
/// with the right checksum, is not downloaded. A missing or damaged piece loses only the records in it. A failed
/// request does not prove that the backup is damaged, so it aborts the download instead.
/// </summary>
internal sealed class SegmentDownload(BackupFolder folder, string node, StoredSegment segment, SafeFileHandle file)
{
    /// <summary>The archive's small pieces are fetched in parallel, up to this size in total.</summary>
    private const int BatchBytesMax = 8 << 20;

    private readonly List<(int Offset, string Problem)> _gaps = [];
    private readonly long _bytesOfEarlierRun = RandomAccess.GetLength(file);
    private string _problem = "the backup lists no data for it";
    private int _intactEnd, _writtenEnd;

    /// <summary>Downloads the segment. Returns the offset and cause of each gap in the intact data.</summary>
    internal async Task<List<(int Offset, string Problem)>> Run(Action<long> onCopied)
    {
        var pieces = new Queue<SegmentPiece>(segment.Pieces.Where(piece => piece.Offset < segment.Bytes));
        while (pieces.Count > 0)
        {
            List<(SegmentPiece Piece, Task<Fetched>? Fetch)> batch = StartBatch(pieces);
            await Task.WhenAll(batch.Select(static item => (Task?)item.Fetch).OfType<Task>())
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            foreach ((SegmentPiece piece, Task<Fetched>? fetch) in batch)
            {
                int bytes = EndOf(piece) - Math.Max(_intactEnd, piece.Offset);
                if (bytes <= 0)
                    continue;
                Store(piece, await (fetch ?? Fetch(piece)));
                onCopied(bytes);
            }
        }
        NoteGapUpTo(segment.Bytes);
        if (RandomAccess.GetLength(file) < segment.Bytes)
            RandomAccess.SetLength(file, segment.Bytes);
        return _gaps;
    }

    private int EndOf(SegmentPiece piece) => Math.Min(piece.End, segment.Bytes);

    /// <summary>
    /// Starts downloading the next pieces. A piece whose range is covered by earlier pieces is fetched only if one of
    /// them turns out to be damaged.
    /// </summary>
    private List<(SegmentPiece, Task<Fetched>?)> StartBatch(Queue<SegmentPiece> pieces)
    {
        var batch = new List<(SegmentPiece, Task<Fetched>?)>();
        long bytes = 0;
        int plannedEnd = _intactEnd;
        while (batch.Count < BackupFolder.ParallelRequestsMax && bytes < BatchBytesMax
            && pieces.TryDequeue(out SegmentPiece? piece))
        {
            batch.Add((piece, EndOf(piece) > plannedEnd ? Fetch(piece) : null));
            plannedEnd = Math.Max(plannedEnd, EndOf(piece));
            bytes += piece.Bytes;
        }
        return batch;
    }

    private async Task<Fetched> Fetch(SegmentPiece piece)
    {
        folder.Cancelled.ThrowIfCancellationRequested();
        if (IsInFile(piece))
            return new Fetched(default, null);
        using var buffer = new MemoryStream();
        try
        {
            return new Fetched(await folder.ReadPiece(node, piece, buffer), null);
        }
        catch (CorruptFileException error)
        {
            // Each record has a checksum of its own, so a damaged piece of the right size is still worth reading.
            return new Fetched(buffer.Length == piece.Bytes ? buffer.ToArray() : default, error.Message);
        }
    }

    private bool IsInFile(SegmentPiece piece)
    {
        if (piece.End > _bytesOfEarlierRun)
            return false;
        byte[] bytes = GC.AllocateUninitializedArray<byte>(piece.Bytes);
        return RandomAccess.Read(file, bytes, piece.Offset) == bytes.Length && piece.Matches(bytes);
    }

    /// <summary>An intact piece is stored whole, even past the segment's end, so a later run can check it.</summary>
    private void Store(SegmentPiece piece, Fetched fetched)
    {
        if (fetched.Problem is null)
        {
            NoteGapUpTo(piece.Offset);
            RandomAccess.Write(file, fetched.Bytes.Span, piece.Offset);
            _intactEnd = EndOf(piece);
        }
        else
        {
            _problem = fetched.Problem;
            if (fetched.Bytes.IsEmpty)
                return;
            int from = Math.Max(_intactEnd, piece.Offset);
            EraseUpTo(from);
            RandomAccess.Write(file, fetched.Bytes.Span[(from - piece.Offset)..], from);
        }
        _writtenEnd = Math.Max(_writtenEnd, piece.End);
    }

    private void NoteGapUpTo(int offset)
    {
        if (_intactEnd < offset)
            _gaps.Add((_intactEnd, _problem));
        EraseUpTo(offset);
    }

    /// <summary>Zeroes unverified bytes left by an earlier run, so that they are not read as records.</summary>
    private void EraseUpTo(int offset)
    {
        long bytes = Math.Min(offset, _bytesOfEarlierRun) - _writtenEnd;
        if (bytes > 0)
            RandomAccess.Write(file, new byte[bytes], _writtenEnd);
    }

    /// <param name="Bytes">Empty if the file has them already, or if the piece is missing.</param>
    /// <param name="Problem">Null if the piece is intact.</param>
    private readonly record struct Fetched(ReadOnlyMemory<byte> Bytes, string? Problem);
}
