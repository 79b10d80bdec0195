using Microsoft.Win32.SafeHandles;
using Torc.Platform.Runtime;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Uploads the ranges of a log segment that the destination does not have yet, as files of up to 4 MiB called pieces.
/// Not thread-safe.
/// </summary>
/// <param name="node">The node's folder.</param>
/// <remarks>The ledger is the node's local record of the pieces that it has uploaded.</remarks>
internal sealed class SegmentUploader(string node, RetainedSegments retained, UploadLedger ledger, BackupThrottle throttle)
{
    private const int PieceBytesMax = 4 << 20;

    /// <summary>
    /// The archive of a lightly loaded node uploads many small pieces. If a segment has more than this many, a snapshot
    /// uploads them again as large pieces.
    /// </summary>
    private const int PiecesMax = 64;

    private const long SaveIntervalMicros = 30_000_000;

    private byte[] _buffer = [];
    private long _sentBytes, _savedMicros;

    /// <summary>The bytes uploaded since the node started. Any thread may read it.</summary>
    internal long SentBytes => Interlocked.Read(ref _sentBytes);

    /// <summary>
    /// The time of the latest snapshot or archive increment, which never decreases while archiving. It is the label
    /// with which the names of new pieces start.
    /// </summary>
    internal long LatestMs { get; set; }

    /// <summary>Parses the time at the start of a piece's name. Returns null for any other name.</summary>
    internal static long? TimeOfPiece(string piece) => long.TryParse(piece.Split('-')[0], out long label) ? label : null;

    /// <summary>Uploads a segment for a snapshot, and returns all of its pieces.</summary>
    internal Task<StoredSegment> Send(BackupFolder folder, int shard, LogExtent segment)
    {
        LedgerEntry entry = ledger.Of(shard, segment.Sequence);
        if (entry.Pieces.Count > PiecesMax + (segment.UsedBytes / PieceBytesMax))
            entry.TruncateAt(entry.Pieces.FindIndex(static piece => piece.Bytes < PieceBytesMax));
        return Send(folder, entry, segment, from: 0, slowsWhenBusy: true);
    }

    /// <summary>Uploads a segment for an archive increment, and returns its pieces from an offset on.</summary>
    internal Task<StoredSegment> SendTail(BackupFolder folder, int shard, LogExtent segment, long from) =>
        Send(folder, ledger.Of(shard, segment.Sequence), segment, from, slowsWhenBusy: false);

    /// <summary>Releases the buffer, and saves the ledger.</summary>
    internal void EndUpload()
    {
        _buffer = [];
        Save();
    }

    private async Task<StoredSegment> Send(BackupFolder folder, LedgerEntry entry, LogExtent segment, long from, bool slowsWhenBusy)
    {
        (string name, SafeFileHandle file) = retained.Open(entry.Shard, segment.Sequence);
        using (file)
        {
            if (!entry.MatchesFile)
                await ValidateEntry(entry, file, segment, folder.Cancelled);
            while (entry.SentBytes < segment.UsedBytes)
            {
                int bytes = Math.Min(PieceBytesMax, segment.UsedBytes - entry.SentBytes);
                ArraySegment<byte> content = Read(file, entry.SentBytes, bytes);
                var piece = new SegmentPiece($"{ArchiveFile.FormatTime(LatestMs)}-{ChecksummedJson.Checksum(content)}", entry.SentBytes, bytes);
                await folder.Destination.Write(folder.PathOf($"{BackupFolder.PiecesOf(node)}/{piece.Name}"), content, folder.Cancelled);
                entry.Pieces.Add(piece);
                Interlocked.Add(ref _sentBytes, bytes);
                if (HostClock.MonotonicMicros - _savedMicros > SaveIntervalMicros)
                    Save();
                await throttle.Take(bytes, slowsWhenBusy, folder.Cancelled);
            }
        }
        return new StoredSegment(name, segment.Sequence, segment.UsedBytes,
            [.. entry.Pieces.Where(piece => piece.End > from && piece.Offset < segment.UsedBytes)]);
    }

    /// <summary>
    /// Drops the ledger's pieces if they do not match the segment file. Checking the last piece is enough, because each
    /// record's checksum covers the identity of its log and its offset.
    /// </summary>
    private async Task ValidateEntry(LedgerEntry entry, SafeFileHandle file, LogExtent segment, CancellationToken cancelled)
    {
        entry.TruncateAt(entry.Pieces.FindIndex(piece => piece.End > segment.UsedBytes));
        if (entry.Pieces is [.., SegmentPiece last])
        {
            await throttle.Take(last.Bytes, slowsWhenBusy: true, cancelled);
            if (!last.Name.EndsWith(ChecksummedJson.Checksum(Read(file, last.Offset, last.Bytes)), StringComparison.Ordinal))
                entry.TruncateAt(0);
        }
        entry.MatchesFile = true;
    }

    private ArraySegment<byte> Read(SafeFileHandle file, int offset, int bytes)
    {
        if (_buffer.Length < bytes)
            _buffer = GC.AllocateUninitializedArray<byte>((int)System.Numerics.BitOperations.RoundUpToPowerOf2((uint)bytes));
        for (int done = 0; done < bytes;)
        {
            int read = RandomAccess.Read(file, _buffer.AsSpan(done, bytes - done), offset + done);
            done += read > 0 ? read : throw new BackupException("a segment file is shorter than its records");
        }
        retained.ThrowIfLost();
        return new ArraySegment<byte>(_buffer, 0, bytes);
    }

    private void Save()
    {
        ledger.Save();
        _savedMicros = HostClock.MonotonicMicros;
    }
}
