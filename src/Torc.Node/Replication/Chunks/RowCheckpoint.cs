using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Large;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// Writes a snapshot of a large row as chunks while the row keeps changing, so that its journal of edits can start
/// over. Chunks that are already stored are not written again. The row's record (its manifest) then lists the new
/// chunks. The owner tracks the key's stored data and running tasks.
/// </summary>
internal sealed class RowCheckpoint(ChunkOwner owner, LargeRow row) : PendingIo(owner.Shard)
{
    /// <summary>
    /// The maximum ratio of journal size to checkpoint size. A higher ratio would write less to the log, but make
    /// loading slower.
    /// </summary>
    private const int JournalRatioMax = 2;

    /// <summary>An idle row gets a checkpoint when that would free more than 1/N of the row's size.</summary>
    private const int IdleDivisor = 8;

    /// <summary>A row gets a checkpoint when it has shrunk below 1/N of its last checkpoint.</summary>
    private const int ShrinkDivisor = 4;

    /// <param name="row">A row that is chunked, or is about to be.</param>
    /// <param name="bytesMin">The size from which a row is chunked (<see cref="ChunkedRows.BytesMin"/>).</param>
    public static bool IsDue(LargeRow row, int bytesMin) =>
        row.Manifest is not { } manifest
        || row.Length < Math.Max(bytesMin / 2, manifest.CheckpointBytes / ShrinkDivisor)
        || manifest.JournalBytes > (JournalRatioMax * manifest.CheckpointBytes) + bytesMin;

    /// <summary>
    /// Whether a checkpoint of an idle row would free enough space to justify hashing the entire row. Journal bytes
    /// that made the row grow do not count, because they would only move into the checkpoint. A stream that is only
    /// appended to is therefore not rewritten at every pause.
    /// </summary>
    public static bool IsDueWhenIdle(LargeRow row)
    {
        if (row is not { IsLoaded: true, Manifest: { } manifest })
            return false;
        long growth = Math.Max(row.Length - manifest.CheckpointBytes, 0);
        // The skipped bytes are the start of the journal, which the last checkpoint already includes.
        return manifest.JournalBytes - manifest.SkippedJournalBytes - growth > row.Length / IdleDivisor;
    }

    protected override IEnumerable<PendingIoWait> Run()
    {
        // Stop if the row was replaced or unloaded, or is now small enough to be stored as one record without a
        // manifest.
        if (owner.Row != row || !row.IsLoaded
            || (row.Length < Shard.Chunks.BytesMin / 2 && row.TrySwitchManifest(null, owner.TryRewrite)))
        {
            owner.NextSweepMicros = 0; // look for unreferenced chunks soon
            yield break;
        }
        using ContentSnapshot snapshot = row.Freeze();
        using IEnumerator<ReadOnlyMemory<byte>> pieces = Shard.Chunks.Splitter.Split(snapshot.Pieces).GetEnumerator();
        (byte[] header, long journalBytes) = (row.Header.ToArray(), row.Journal!.JournalBytes);
        List<ChunkId> chunks = [];
        ChunkId? next = null;
        while (owner.Row == row)
        {
            yield return PendingIoWait.InBackground(() => next = pieces.MoveNext() ? ChunkId.Of(pieces.Current.Span) : null);
            if (next is not { } chunk)
                break;
            while (!owner.TryPut(this, chunk, pieces.Current.Span, out PendingIoWait wait) && CanContinue)
                yield return wait;
            if (!owner.Chunks.ContainsKey(chunk))
                yield break;
            chunks.Add(chunk);
        }
        while (CanContinue && !row.TrySwitchManifest(row.Journal.WithCheckpoint(header, chunks, journalBytes), owner.TryRewrite))
            yield return PendingIoWait.NextTickOrLogWrite;
        owner.MarkInUse(row.Journal);
    }

    /// <summary>
    /// False if the row was replaced or the log is full. Waiting for space would not help, because the key's unused
    /// chunks are not collected during a checkpoint.
    /// </summary>
    private bool CanContinue => Shard.Chunks.SpaceError is null && owner.Row == row;
}
