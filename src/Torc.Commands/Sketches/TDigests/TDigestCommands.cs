using Torc.Commands.Collections;
using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;

namespace Torc.Commands.Sketches.TDigests;

/// <summary>The t-digest commands of Redis (docs/guides/bloom-filters.md).</summary>
internal static class TDigestCommands
{
    private const string Since = "2.4.0", Values = "key value [value ...]", Ranks = "key rank [rank ...]";

    private static readonly CollectionFamily Family = new("tdigest", "tdigest", "the compression");

    public static IEnumerable<CommandSpec> Specs =>
        Descriptions.Select(static spec => spec with { MinClusterLevel = ClusterLevel.Redis8Types });

    private static CommandSpec[] Descriptions =>
    [
        Family.Update("tdigest.create", -2, Since, "key [COMPRESSION compression]", TDigestWrites.OnCreate, "RW insert",
            "Creates an empty t-digest. A higher compression makes it larger and more precise."),
        Family.Update("tdigest.reset", 2, Since, "key", TDigestWrites.OnReset, "RW delete",
            "Removes all observations from a t-digest.", usesMemory: false),
        Family.Update("tdigest.add", -3, Since, Values, TDigestWrites.OnAdd, "RW update",
            "Adds observations to a t-digest.", isFast: false),
        MergePlan.SpecOf(Family, "tdigest.merge", Since, "[COMPRESSION compression] [OVERRIDE]",
            static () => new TDigestMerge(), TDigestMerge.Check,
            "Adds t-digests to the destination, or replaces it with their union if OVERRIDE is given."),
        Read("tdigest.min", 2, "key", TDigestReads.OnMin, "Returns the smallest observation in a t-digest."),
        Read("tdigest.max", 2, "key", TDigestReads.OnMax, "Returns the largest observation in a t-digest."),
        Read("tdigest.quantile", -3, "key quantile [quantile ...]", TDigestReads.OnQuantile,
            "Estimates the values below which given fractions of the observations lie."),
        Read("tdigest.cdf", -3, Values, TDigestReads.OnCdf,
            "Estimates the fractions of the observations that lie below given values."),
        Read("tdigest.rank", -3, Values, TDigestReads.OnRank,
            "Estimates how many observations lie below each value. Returns -1 for a value below the minimum."),
        Read("tdigest.revrank", -3, Values, TDigestReads.OnReverseRank,
            "Like TDIGEST.RANK, counted from the largest observation."),
        Read("tdigest.byrank", -3, Ranks, TDigestReads.OnByRank,
            "Estimates the observations with given ranks, where 0 is the smallest."),
        Read("tdigest.byrevrank", -3, Ranks, TDigestReads.OnByReverseRank,
            "Like TDIGEST.BYRANK, counted from the largest observation."),
        Family.Read("tdigest.trimmed_mean", 4, Since, "key low_cut_quantile high_cut_quantile",
            TDigestReads.OnTrimmedMean, "Estimates the mean of the observations between two quantiles."),
        Read("tdigest.info", 2, "key", TDigestReads.OnInfo, "Returns the settings and counters of a t-digest."),
    ];

    private static CommandSpec Read(string name, int arity, string syntax, ReadHandler handler, string summary) =>
        Family.Read(name, arity, Since, syntax, handler, summary, isFast: true);
}
