using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>
/// Continues the <see cref="MergeCommands"/> that have a long source. The sources are merged in name order, and the
/// result is then sorted by score.
/// </summary>
internal static class LongMerges
{
    /// <summary>ZINTERCARD.</summary>
    public static IEnumerable<PlanStep> Count(PlanSteps steps, IReadOnlyList<byte[]> parts)
    {
        yield return Open(steps, parts, out CollectionSource[] sources);
        var members = new MemberMerge(steps, sources, Combination.Intersection);
        long limit = NumKeysArguments.LimitOf(steps.Context.Arguments);
        yield return PlanStep.Run(ComputedReply.Count(steps, members, RowKind.Set, limit));
    }

    /// <summary>ZUNION, ZINTER, ZDIFF and their STORE variants.</summary>
    public static IEnumerable<PlanStep> Merge(PlanSteps steps, IReadOnlyList<byte[]> parts, Combination combination)
    {
        yield return Open(steps, parts, out CollectionSource[] sources);
        CommandBuffer arguments = steps.Context.Arguments;
        bool isStoring = steps.Context.Call.Spec.IsWrite;
        MergeOptions.TryParse(arguments, isStoring ? 2 : 1, combination, isStoring, out MergeOptions options);
        int[] order = MergeOptions.OrderOf(combination, sources.Length, source => sources[source].Count);
        double[] weights = [.. order.Select(source => options.Weight(arguments, source))];
        var merge = new MemberMerge(steps, order.Select(source => sources[source]), combination, Fold);
        // A paged result needs the members again for its name index.
        IPieceSource byName = isStoring ? new CachedPieces(steps, merge) : merge;
        var byScore = new SortedPieces(steps, byName, RowKind.SortedSet, ElementOrder.ByScore);
        if (isStoring)
        {
            yield return PlanStep.Run(ComputedReply.Store(
                steps, 1, CollectionSource.VersionsOf(sources, options.KeysAt), RowKind.SortedSet, byScore, byName));
            yield break;
        }
        yield return byScore.Sort();
        var format = new ElementFormat(
            RowKind.SortedSet, options.WithScores ? ElementShape.Pairs : ElementShape.Names,
            steps.Context.Call.Protocol);
        yield return PlanStep.Run(ComputedReply.Send(steps, byScore, byScore.Count, format));

        double Fold(double? result, int source, double? score)
        {
            double weighted = (options.Aggregate == Aggregate.Count ? 1 : score ?? 1) * weights[source];
            // As in Redis, 0 times infinity is 0, except in the later sources of an intersection.
            if (double.IsNaN(weighted) && (result is null || combination != Combination.Intersection))
                weighted = 0;
            return result is { } earlier ? options.CombineScores(earlier, weighted) : weighted;
        }
    }

    /// <summary>ZRANGESTORE, whose cursor returns only the range.</summary>
    public static IEnumerable<PlanStep> StoreRange(PlanSteps steps, IReadOnlyList<byte[]> parts)
    {
        var range = new CollectionSource(steps, parts[0]);
        var byScore = new CachedPieces(steps, range.Elements);
        var byName = new SortedPieces(steps, byScore, RowKind.SortedSet, ElementOrder.ByName);
        yield return PlanStep.Run(
            ComputedReply.Store(steps, 1, [(2, range.Version)], RowKind.SortedSet, byScore, byName));
    }

    private static PlanStep Open(PlanSteps steps, IReadOnlyList<byte[]> parts, out CollectionSource[] sources)
    {
        sources = [.. parts.Select(part => new CollectionSource(steps, part))];
        return Array.TrueForAll(
            sources, static source => source.Kind is RowKind.None or RowKind.Set or RowKind.SortedSet)
            ? default
            : steps.Fail(CommandErrors.WrongType);
    }
}
