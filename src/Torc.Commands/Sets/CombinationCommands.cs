using Torc.Commands.Collections;
using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Commands.Sets;

/// <summary>Union, intersection and difference of sets.</summary>
internal static class CombinationCommands
{
    private static readonly KeyPositions StoreKeys = new(1, -1, 1);

    public static IEnumerable<CommandSpec> Specs =>
    [
        Make("sunion", "1.0.0", Combination.Union, "Lists the members that are in at least one of the sets."),
        Make("sinter", "1.0.0", Combination.Intersection, "Lists the members that are in every one of the sets."),
        Make("sdiff", "1.0.0", Combination.Difference,
            "Lists the members of the first set that are in none of the others."),
        Store("sunionstore", Combination.Union, "OW update",
            "Like SUNION, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        Store("sinterstore", Combination.Intersection, "RW update",
            "Like SINTER, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        Store("sdiffstore", Combination.Difference, "OW update",
            "Like SDIFF, but writes the result to the destination key.")
            with { EventsOfPlan = PlanEvents.OnFirstKey },
        MemberCommands.Family.Plan("sintercard", -3, "7.0.0", "numkeys key [key ...] [LIMIT limit]",
            static () => new Plan(Combination.Intersection, isCounting: true),
            new KeyPositions(0, 0, 0, NumKeysAt: 1),
            ["RO access"],
                "Counts the members that are in every one of the sets, up to an optional limit.",
                check: static (request, reply) => NumKeysArguments.CheckCardinality(request, reply))
            with { LongCommand = static (steps, parts) => RunLong(steps, parts, Combination.Intersection, true) },
    ];

    private static CommandSpec Make(string name, string since, Combination combination, string summary) => MemberCommands.Family.Plan(
        name, -2, since, "key [key ...]", () => new Plan(combination), KeyPositions.All, ["RO access"], summary,
        tips: CommandTips.AnyOrder) with
    {
        LongCommand = (steps, parts) => RunLong(steps, parts, combination),
    };

    private static CommandSpec Store(string name, Combination combination, string keyFlags, string summary) => MemberCommands.Family.Plan(
        name, -3, "1.0.0", "destination key [key ...]", () => new Plan(combination, isStoring: true), StoreKeys, [keyFlags, "RO access"], summary, isWrite: true) with
    {
        IsTransaction = static _ => true,
        LongCommand = (steps, parts) => RunLong(steps, parts, combination),
    };

    /// <summary>Continues a command that has a long source, by merging its sources in name order.</summary>
    private static IEnumerable<PlanStep> RunLong(
        PlanSteps steps, IReadOnlyList<byte[]> parts, Combination combination, bool isCounting = false)
    {
        CollectionSource[] sources = [.. parts.Select(part => new CollectionSource(steps, part))];
        if (Array.Exists(sources, static source => source.Kind is not (RowKind.None or RowKind.Set)))
            yield return steps.Fail(CommandErrors.WrongType);
        Request call = steps.Context.Call;
        int firstKeyAt = isCounting || call.Spec.IsWrite ? 2 : 1;
        var members = new MemberMerge(
            steps,
            combination == Combination.Difference ? sources : WithoutRepeats(sources, call.Arguments, firstKeyAt),
            combination);
        yield return PlanStep.Run(
            isCounting ? ComputedReply.Count(steps, members, RowKind.Set, NumKeysArguments.LimitOf(call.Arguments))
            : call.Spec.IsWrite
                ? ComputedReply.Store(steps, 1, CollectionSource.VersionsOf(sources, firstKeyAt), RowKind.Set, members)
            : ComputedReply.SendSet(steps, members));
    }

    /// <summary>A repeated key does not change a union or intersection, so its set need not be read again.</summary>
    private static CollectionSource[] WithoutRepeats(CollectionSource[] sources, CommandBuffer arguments, int firstKeyAt)
    {
        var keys = new HashSet<byte[]>(BytesComparer.Instance);
        return [.. sources.Where((_, index) => keys.Add(arguments[firstKeyAt + index].ToArray()))];
    }

    private sealed class Plan(Combination combination, bool isStoring = false, bool isCounting = false) : CollectionsPlan
    {
        // An intersection or difference needs only some members of a large set, so only those are fetched.
        protected override bool ReadsSubsets => combination != Combination.Union;

        protected override bool TryAskForSubset(PlanContext context, int keyAt) =>
            TryAskForCommonMembers(context, keyAt, combination);

        protected override void AddSources(CommandBuffer arguments, List<int> sources)
        {
            int first = isStoring || isCounting ? 2 : 1;
            int end = isCounting ? first + (int)ArgumentText.Integer(arguments[1]) : arguments.Count;
            for (int key = first; key < end; key++)
                sources.Add(key);
        }

        protected override void Combine(PlanContext context, FetchedValue?[] rows)
        {
            if (!CheckTypes(context, rows, RowKind.Set))
                return;
            var result = new ElementTable(RowKind.Set, rows[0] is { } first ? first.Value : default, 0);
            for (int i = 1; i < rows.Length; i++)
                ApplySet(ref result, rows[i] is { } row ? row.Value : default);
            if (isStoring)
            {
                using var packed = new ByteWriter();
                result.Pack(packed);
                Store(context, 1, RowKind.Set, packed.Written, result.Count);
            }
            else
            {
                Answer(context, result);
            }
            result.Dispose();
        }

        private void ApplySet(ref ElementTable result, ReadOnlySpan<byte> packed)
        {
            if (combination == Combination.Intersection)
            {
                var others = new ElementTable(RowKind.Set, packed, 0);
                for (int index = 0; index < result.SlotCount; index++)
                {
                    if (result.IsLive(index) && others.Find(result.Name(index)) < 0)
                        result.Remove(index);
                }
                others.Dispose();
                return;
            }
            var members = new ElementReader(RowKind.Set, packed, 0);
            while (members.MoveNext())
            {
                int index = result.Find(members.Name);
                if (combination == Combination.Union && index < 0)
                    result.Add(members.Name);
                else if (combination == Combination.Difference && index >= 0)
                    result.Remove(index);
            }
        }

        private void Answer(PlanContext context, in ElementTable result)
        {
            if (isCounting)
            {
                long limit = NumKeysArguments.LimitOf(context.Arguments);
                context.Reply.Integer(limit == 0 ? result.Count : Math.Min(limit, result.Count));
                context.Finish();
                return;
            }
            context.Reply.SetHeader(result.Count, context.Call.Protocol);
            int start = context.Reply.Length;
            for (int index = 0; index < result.SlotCount; index++)
            {
                if (result.IsLive(index))
                    context.Reply.Bulk(result.Name(index));
            }
            IntegerOrder.Sort(context.Reply, start, result.Count);
            context.Finish();
        }
    }
}
