using Torc.Core.Cells.Chunks;
using Torc.Core.Cells.Trees;

namespace Torc.Node.Replication.Chunks;

/// <summary>The incoming rows of a key that are refused, without a new attempt, after a fetch has failed.</summary>
/// <param name="UntilMicros">The end of the refusal.</param>
/// <param name="CoversAll">False in an active-active database, where a remote row must not fail a local write.</param>
/// <param name="Chunk">The chunk that no replica had, if any.</param>
/// <param name="Trees">The trees that could not be completed, if any.</param>
internal sealed record FetchRefusal(long UntilMicros, bool CoversAll, ChunkId? Chunk, TreeRoots? Trees)
{
    public bool Covers(ChunkManifest row, Instant now) => now.MonotonicMicros < UntilMicros
        && (CoversAll || (Chunk is { } chunk ? row.All.Contains(chunk) : row.Trees == Trees));
}
