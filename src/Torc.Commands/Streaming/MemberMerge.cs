using Torc.Commands.Collections;
using Torc.Core.Rows;
using Torc.Node.Clients.Streaming;

namespace Torc.Commands.Streaming;

/// <summary>Adds a source's score for a member to the result so far, which is null for the first source.</summary>
internal delegate double ScoreFold(double? result, int source, double? score);

/// <summary>
/// The union, intersection or difference of sets and sorted sets of any size, as packed members in name order.
/// </summary>
/// <param name="steps">The command.</param>
/// <param name="sources">The sources, which must have been asked for by name.</param>
/// <param name="combination">The set operation.</param>
/// <param name="fold">Computes the scores of a sorted set. The result is a plain set if this is null.</param>
internal sealed class MemberMerge(
    PlanSteps steps, IEnumerable<CollectionSource> sources, Combination combination, ScoreFold? fold = null)
    : ElementMerge(steps, sources.Select(static source => (source.MembersByName(), source.Kind)), ElementOrder.ByName)
{
    protected override bool EndsWith(Input input) =>
        combination == Combination.Intersection || (combination == Combination.Difference && input.Index == 0);

    protected override void Combine(List<Input> equal, ByteWriter to)
    {
        bool isIncluded = combination switch
        {
            Combination.Intersection => equal.Count == InputCount,
            Combination.Difference => equal is [{ Index: 0 }],
            _ => true,
        };
        if (!isIncluded)
            return;
        ReadOnlySpan<byte> name = equal[0].Current.NameIn(equal[0].Bytes);
        if (fold is null)
        {
            ElementWriter.WriteBytes(to, name);
            return;
        }
        double? score = null;
        foreach (Input input in equal)
            score = fold(score, input.Index, input.Kind == RowKind.SortedSet ? input.Element.Score : null);
        ElementWriter.WriteScoredMember(to, score!.Value + 0.0, name); // turns -0 into 0
    }
}
