using Torc.Core.Rows.Chunks;
using Torc.Core.Rows.Trees;

namespace Torc.Node.Replication.Chunks;

/// <summary>
/// After a chunk fetch has failed, selects the incoming rows of the key that are refused without another attempt.
/// </summary>
/// <param name="UntilMicros">The end of the refusal.</param>
/// <param name="CoversAll">
/// Whether every chunked row of the key is refused, rather than only those that need the missing data. False if data
/// centers write the database independently (active-active), because a chunk that is missing from a remote write must
/// not make local writes fail.
/// </param>
/// <param name="Chunk">The chunk that no replica had, if any.</param>
/// <param name="Trees">The page trees of a large collection whose nodes could not all be fetched, if any.</param>
internal sealed record FetchRefusal(long UntilMicros, bool CoversAll, ChunkId? Chunk, TreeRoots? Trees)
{
    public bool Covers(ChunkManifest row, Instant now) => now.MonotonicMicros < UntilMicros
        && (CoversAll || (Chunk is { } chunk ? row.AllChunks.Contains(chunk) : row.Trees == Trees));
}
