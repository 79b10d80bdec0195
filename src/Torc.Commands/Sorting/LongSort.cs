using Torc.Commands.Streaming;
using Torc.Core.Rows;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Sorting;

/// <summary>
/// SORT of a whole collection of any size, by its own elements. Each element becomes a sorted set member whose score is
/// its weight, so that <see cref="SortedPieces"/> can order them.
/// </summary>
internal static class LongSort
{
    public const string NotNumberError = "ERR One or more scores can't be converted into double";

    public static bool Applies(PlanContext context, SortOptions options) =>
        options is { By: null, Get.Count: 0, Count: < 0 } && context.MayHandOver;

    public static IEnumerable<PlanStep> Run(PlanSteps steps, IReadOnlyList<byte[]> parts)
    {
        SortOptions.TryParse(steps.Context.Arguments, mayStore: true, out SortOptions options);
        var source = new CollectionSource(steps, parts[0]);
        long position = 0;
        var weighted =
            new MappedPieces(source.Elements, source.Kind, (ByteWriter to, scoped in ElementReader element) =>
        {
            double weight = options.KeepsOrder && source.Kind != RowKind.Set ? position++ : 0;
            if (!options.KeepsOrder && !options.IsAlphabetic && !SortKey.TryNumber(element.Name, out weight))
                steps.Fail(NotNumberError);
            ElementWriter.WriteScoredMember(to, weight, element.Name);
        });
        var sorted = new SortedPieces(
            steps, weighted, RowKind.SortedSet, ElementOrder.ByScore with { IsDescending = options.IsDescending });
        (int toSkip, int count) = options.Limit(source.Count);
        var result = new MappedPieces(sorted, RowKind.SortedSet, (ByteWriter to, scoped in ElementReader member) =>
        {
            if (toSkip > 0)
                toSkip--;
            else
                ElementWriter.WriteBytes(to, member.Name);
        });
        var format = new ElementFormat(RowKind.List, ElementShape.Names, steps.Context.Call.Protocol);
        yield return PlanStep.Run(options.StoreAt == 0
            ? ComputedReply.Send(steps, result, count, format)
            : ComputedReply.Store(steps, options.StoreAt, [(1, source.Version)], RowKind.List, result));
    }
}
