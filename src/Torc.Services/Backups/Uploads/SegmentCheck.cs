using Torc.Platform.Encryption;
using Torc.Services.Backups.Destinations;
using Torc.Services.Backups.Repository;
using Torc.Storage.Inspection;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Reads log segments back from the destination as a restore does, and verifies every record. It keeps a buffer for one
/// piece (an uploaded range of a segment) until it is disposed.
/// </summary>
internal sealed class SegmentCheck(BackupFolder folder, KeyRing keys, BackupThrottle throttle) : IDisposable
{
    private readonly MemoryStream _piece = new();

    /// <summary>
    /// Whether this node can decrypt the segment. If not, only the checksums of its pieces are verified.
    /// </summary>
    internal bool CanRead(StoredSegment segment) => StoredName.Parse(segment.Name) is var name && (!name.IsEncrypted || keys.Find(name.KeyId) is not null);

    /// <summary>
    /// Returns null if the segment is intact. Otherwise it describes damage that the segment already had when it was
    /// uploaded.
    /// </summary>
    /// <exception cref="BackupException">A piece is missing or damaged, or the destination is unavailable.</exception>
    internal async Task<string?> FindDamage(string node, StoredSegment segment)
    {
        StoredName name = StoredName.Parse(segment.Name);
        bool canRead = CanRead(segment);
        using KeyStream? stream =
            name.IsEncrypted ? keys.Find(name.KeyId)?.StreamOf(Convert.FromHexString(name.Salt)) : null;
        var verifier = new SegmentVerifier(segment.Sequence, segment.Bytes);
        int done = 0;
        await folder.CopySegment(
            node, segment, Verify, _piece, bytes => throttle.Take(bytes, slowsWhenBusy: true, folder.Cancelled));
        return canRead && verifier.DamageOffset is int offset ? $"{name.Name} is damaged at offset {offset}" : null;

        ValueTask Verify(Memory<byte> part)
        {
            stream?.Apply(done, part.Span, part.Span);
            verifier.Add(part.Span);
            done += part.Length;
            return ValueTask.CompletedTask;
        }
    }

    public void Dispose() => _piece.Dispose();
}
