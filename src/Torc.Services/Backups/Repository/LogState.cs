using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Services.Backups.Repository;

/// <summary>The state of a shard's log between two turns (batches of requests).</summary>
/// <param name="Segments">The log's segments, oldest first.</param>
/// <param name="InSync">The partitions for which this shard had an in-sync replica.</param>
internal sealed record LogState(int Shard, long EndOffset, LogExtent[] Segments, int[] InSync, ClusterMap Map)
{
    /// <summary>
    /// The time by which every hint (a write stored for another replica) that this log has dropped had been delivered.
    /// </summary>
    internal long HintsSettledMs { get; init; }

    /// <summary>
    /// How often the node's causal (Lamport) clock had failed to preserve causal order so far, for example by rejecting
    /// a peer's time.
    /// </summary>
    internal long ClockOrderViolations { get; init; }

    /// <summary>Whether the node has deleted a damaged segment, whose unreadable records the log now lacks.</summary>
    internal bool OmitsDamagedSegment { get; init; }

    /// <summary>
    /// Whether the clock has ordered every effect after its cause since an earlier state. This requires that all nodes
    /// support causal time, and that no violation has occurred since.
    /// </summary>
    internal bool IsCausalSince(LogState earlier) =>
        earlier.Map.Level >= ClusterLevel.CausalCuts && ClockOrderViolations == earlier.ClockOrderViolations;

    internal ShardSnapshot ToSnapshot(IReadOnlyList<StoredSegment> segments) =>
        new(Shard, EndOffset, InSync, segments) { HintsSettledMs = HintsSettledMs };
}
