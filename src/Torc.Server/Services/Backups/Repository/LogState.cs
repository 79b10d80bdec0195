using Torc.Core.Maps;
using Torc.Storage;

namespace Torc.Server.Services.Backups.Repository;

/// <summary>A shard's log between two turns.</summary>
/// <param name="Segments">Oldest first.</param>
/// <param name="Whole">See <see cref="ShardSnapshot"/>.</param>
internal sealed record LogState(int Shard, long EndOffset, LogExtent[] Segments, int[] Whole, ClusterMap Map)
{
    /// <summary>See <see cref="ShardSnapshot.HintsSettledMs"/>.</summary>
    internal long HintsSettledMs { get; init; }

    /// <summary>How often the node's causal clock had broken its order by then.</summary>
    internal long ClockBreaks { get; init; }

    /// <summary>Whether the marks from an earlier state to this one order every effect after its cause.</summary>
    internal bool IsCausalSince(LogState earlier) =>
        earlier.Map.Level >= ClusterLevel.CausalCuts && ClockBreaks == earlier.ClockBreaks;

    internal ShardSnapshot ToCopy(IReadOnlyList<StoredSegment> segments) =>
        new(Shard, EndOffset, Whole, segments) { HintsSettledMs = HintsSettledMs };
}
