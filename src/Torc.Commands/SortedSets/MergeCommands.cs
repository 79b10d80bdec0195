using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.SortedSets;

/// <summary>Union, intersection and difference of sorted sets. Members of plain sets count as having score 1.</summary>
internal static class MergeCommands
{
    private const string Keys = "numkeys key [key ...]", Scores = " [WITHSCORES]";
    private const string Weights = " [WEIGHTS weight [weight ...]] [AGGREGATE <SUM | MIN | MAX | COUNT>]";

    private static readonly KeyPositions SourceKeys = new(0, 0, 0, NumKeysAt: 1), StoreKeys = new(1, 1, 1, NumKeysAt: 2);

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("zunion", Keys + Weights + Scores, Combination.Union,
            "Lists the members that are in at least one of the sorted sets, combining their scores."),
        Make("zinter", Keys + Weights + Scores, Combination.Intersection,
            "Lists the members that are in every one of the sorted sets, combining their scores."),
        Make("zdiff", Keys + Scores, Combination.Difference,
            "Lists the members of the first sorted set that are in none of the others."),
        Store("zunionstore", "2.0.0", Keys + Weights, Combination.Union,
            "Like ZUNION, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        Store("zinterstore", "2.0.0", Keys + Weights, Combination.Intersection,
            "Like ZINTER, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        Store("zdiffstore", "6.2.0", Keys, Combination.Difference,
            "Like ZDIFF, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        ScoreCommands.Family.Plan("zintercard", -3, "7.0.0", Keys + " [LIMIT limit]",
            static () => new Plan(Combination.Intersection, 1, isCounting: true), SourceKeys, ["RO access"],
            "Counts the members that are in every one of the sorted sets, up to an optional limit.",
            check: static (request, reply) => NumKeysArguments.CheckCardinality(request, reply))
            with { LongCommand = LongMerges.Count },
        ScoreCommands.Family.Plan("zrangestore", -5, "6.2.0",
            "dst src min max [BYSCORE | BYLEX] [REV] [LIMIT offset count]",
            static () => new RangePlan(), KeyPositions.Two, ["OW update", "RO access"],
            "Like ZRANGE, but writes the result to the destination key.",
            isWrite: true, check: CheckRange) with
        {
            EventsOfPlan = PlanEvents.OnFirstKey,
            IsTransaction = static _ => true,
            LongCommand = LongMerges.StoreRange,
        },
        ScoreCommands.Family.Plan("zmpop", -4, "7.0.0", Keys + " <MIN | MAX> [COUNT count]",
            static () => new MultiPopPlan(
                static arguments => arguments[MultiPopPlan.DirectionAt(arguments)].Is("MIN"u8) ? "zpopmin" : "zpopmax",
                hasScores: true),
            SourceKeys, ["RW access delete"],
            "Pops up to count of the lowest- or highest-scoring members from the first non-empty sorted set.",
            isWrite: true, usesMemory: false,
            check: static (request, reply) => MultiPopPlan.CheckArguments(request, "MIN"u8, "MAX"u8, reply))
            with { Traits = CommandTraits.AtomicAtQuorum },
    ];

    private static CommandSpec Make(string name, string syntax, Combination combination, string summary) => ScoreCommands.Family.Plan(
        name, -3, "6.2.0", syntax, () => new Plan(combination, 1), SourceKeys, ["RO access"], summary,
        check: (request, reply) => MergeOptions.Accepts(request, 1, combination, reply)) with
    {
        LongCommand = (steps, parts) => LongMerges.Merge(steps, parts, combination),
    };

    private static CommandSpec Store(string name, string since, string syntax, Combination combination, string summary) => ScoreCommands.Family.Plan(
        name, -4, since, "destination " + syntax, () => new Plan(combination, 2), StoreKeys, ["OW update", "RO access"], summary, isWrite: true,
        check: (request, reply) => MergeOptions.Accepts(request, 2, combination, reply)) with
    {
        IsTransaction = static _ => true,
        LongCommand = (steps, parts) => LongMerges.Merge(steps, parts, combination),
    };

    private static bool CheckRange(Request request, ByteWriter reply)
    {
        ReadOnlySpan<byte> error = MemberRange.TryParse(request.Arguments, 3, RangeBy.Index, isReversed: false, isZRange: true, out MemberRange range);
        if (error.IsEmpty && range.WithScores)
            error = CommandErrors.Syntax;
        if (!error.IsEmpty)
            reply.Error(error);
        return error.IsEmpty;
    }

    /// <param name="combination">The set operation.</param>
    /// <param name="numKeysAt">The argument position of numkeys. It is 2 if a destination key precedes it.</param>
    /// <param name="isCounting">Whether to return only the number of members.</param>
    private sealed class Plan(Combination combination, int numKeysAt, bool isCounting = false) : CollectionsPlan
    {
        // An intersection or difference needs only some members of a large set, so only those are fetched.
        protected override bool ReadsSubsets => combination != Combination.Union;

        protected override bool TryAskForSubset(PlanContext context, int keyAt) =>
            TryAskForCommonMembers(context, keyAt, combination);

        protected override void AddSources(CommandBuffer arguments, List<int> sources)
        {
            for (int key = 0; key < ArgumentText.Integer(arguments[numKeysAt]); key++)
                sources.Add(numKeysAt + 1 + key);
        }

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.SortedSet, RowKind.Set))
                return;
            MergeOptions options = default;
            if (!isCounting)
                MergeOptions.TryParse(context.Arguments, numKeysAt, combination, isStoring: numKeysAt == 2, out options);
            var result = new ElementTable(RowKind.SortedSet, default, 0);
            int[] order = MergeOptions.OrderOf(combination, rows.Length, CountOf);
            for (int i = 0; i < order.Length; i++)
                ApplySet(ref result, rows[order[i]], i, isCounting ? 1 : options.Weight(context.Arguments, order[i]), options);
            using var packed = new ByteWriter();
            result.Pack(packed);
            int count = result.Count;
            result.Dispose();
            if (numKeysAt == 2)
            {
                Store(context, 1, RowKind.SortedSet, packed.Written, count);
                return;
            }
            long limit = isCounting ? NumKeysArguments.LimitOf(context.Arguments) : 0;
            if (isCounting)
                context.Reply.Integer(limit == 0 ? count : Math.Min(limit, count));
            else
                RangeCommands.Answer(context.Reply, new ElementReader(RowKind.SortedSet, packed.Written, 0), count, options.WithScores, context.Call.Protocol);
            context.Finish();
        }

        private void ApplySet(ref ElementTable result, FetchedValue? row, int setIndex, double weight, in MergeOptions options)
        {
            RowKind kind = row?.Kind ?? RowKind.Set;
            ReadOnlySpan<byte> packed = row is null ? default : row.Value;
            bool usesScores = kind != RowKind.Set && options.Aggregate != Aggregate.Count;
            if (setIndex > 0 && combination == Combination.Intersection)
            {
                Intersect(ref result, new ElementTable(kind, packed, 0), usesScores, weight, options);
                return;
            }
            var members = new ElementReader(kind, packed, 0);
            while (members.MoveNext())
            {
                double score = (usesScores ? members.Score : 1) * weight;
                score = double.IsNaN(score) ? 0 : score; // 0 times infinity is 0, as in Redis
                int index = setIndex == 0 ? -1 : result.Find(members.Name);
                if (combination == Combination.Difference && setIndex > 0)
                {
                    if (index >= 0)
                        result.Remove(index);
                }
                else if (index < 0)
                {
                    result.Add(members.Name, score: score);
                }
                else
                {
                    result.SetScore(index, options.CombineScores(result.Score(index), score));
                }
            }
        }

        private static void Intersect(
            ref ElementTable result, ElementTable others, bool usesScores, double weight, in MergeOptions options)
        {
            for (int index = 0; index < result.SlotCount; index++)
            {
                if (!result.IsLive(index))
                    continue;
                int other = others.Find(result.Name(index));
                double score = other >= 0 && usesScores ? others.Score(other) : 1;
                if (other < 0)
                    result.Remove(index);
                else
                    result.SetScore(index, options.CombineScores(result.Score(index), score * weight));
            }
            others.Dispose();
        }
    }

    /// <summary>ZRANGESTORE.</summary>
    private sealed class RangePlan : CollectionsPlan
    {
        protected override bool ReadsSubsets => true;

        protected override bool TryAskForSubset(PlanContext context, int keyAt)
        {
            SubsetCommands.AskForRange(context, keyAt);
            return true;
        }

        protected override void AddSources(CommandBuffer arguments, List<int> sources) => sources.Add(2);

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.SortedSet))
                return;
            ReadOnlySpan<byte> all = rows[0] is { } row ? row.Value : default;
            var members = new ElementReader(RowKind.SortedSet, all, 0);
            MemberRange.TryParse(context.Arguments, 3, RangeBy.Index, isReversed: false, isZRange: true, out MemberRange range);
            // For a large sorted set, only the requested range was fetched.
            (int first, int count) = IsLargeSource(0) ? (0, members.Remaining) : range.Locate(members);
            members.Skip(first);
            int start = members.NextOffset;
            members.Skip(count);
            using var packed = new ByteWriter();
            ElementWriter.WriteHeader(packed, count);
            packed.Write(all[start..members.NextOffset]);
            Store(context, 1, RowKind.SortedSet, packed.Written, count);
        }
    }
}
