using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Steps;
using Torc.Core.Rows.Trees;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Steps;

public sealed class ListSearchTests
{
    private const int StepBytes = 1_000;

    private static readonly Version Stamp = new(1, 0);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void A_search_finds_the_matches_of_the_latest_version_although_the_list_changes_between_steps(ulong seed)
    {
        var random = new SeededRandom(seed);
        int steps = 0;
        for (int round = 0; round < 150; round++)
        {
            List<byte[]> model = Draw(random, 1 + random.Below(2_000));
            LargeRow row = RowOf(model);
            var query = new ListQuery(
                random.Chance(0.5), Wanted: 1 + random.Below(600), Skipped: random.Chance(0.5) ? 0 : random.Below(300),
                ExaminedMax: random.Chance(0.5) ? int.MaxValue : 1 + random.Below(2_000));
            var request = new RequestSteps(StepBytes);
            List<ListMatches>? found;
            for (; (found = TryStep(row, request, query)) is null; steps++)
                Change(row, model, random);

            IEnumerable<int> ranks = Enumerable.Range(0, model.Count);
            int[] expected = [.. (query.IsFromEnd ? ranks.Reverse() : ranks).Take(query.ExaminedMax)
                .Where(rank => model[rank] is [7]).Skip(query.Skipped).Take(query.Wanted)];
            found.SelectMany(matches => query.IsFromEnd
                ? Enumerable.Range(matches.Rank, matches.Count).Reverse()
                : Enumerable.Range(matches.Rank, matches.Count)).ShouldBe(expected, $"round {round}");
            found.ShouldAllBe(matches => matches.Offset == row.OffsetOf(matches.Rank));
            request.KeepsRestarting.ShouldBeFalse();
        }
        steps.ShouldBeGreaterThan(500);
    }

    [Fact]
    public void A_search_starts_again_after_more_changes_than_a_row_records()
    {
        List<byte[]> model = [.. Enumerable.Repeat<byte[]>([1, 2, 3], 2_000), [7]];
        LargeRow row = RowOf(model);
        var request = new RequestSteps(StepBytes);
        var query = new ListQuery(IsFromEnd: false, Wanted: 1);
        TryStep(row, request, query).ShouldBeNull();

        for (int pushed = 0; pushed < 5_000; pushed++)
            row.Apply(row.Push(Stamp, 0, atHead: true, [1]).Difference);
        List<ListMatches>? found = null;
        while (found is null)
            found = TryStep(row, request, query);

        found.ShouldHaveSingleItem().Rank.ShouldBe(7_000);
    }

    private static List<ListMatches>? TryStep(LargeRow row, RequestSteps request, ListQuery query)
    {
        request.BeginStep();
        row.Steps = new StepAccess(StepBytes, request);
        row.View(Stamp, out RowView view);
        try
        {
            return ListSearch.Find(view, [7], query);
        }
        catch (PageFaultException fault) when (fault.Fault == PageFault.Yield)
        {
            return null;
        }
    }

    /// <summary>Replaces a few ranges, some of them in a transaction that is rolled back.</summary>
    private static void Change(LargeRow row, List<byte[]> model, SeededRandom random)
    {
        for (int left = random.Below(4); left > 0; left--)
        {
            int rank = random.Chance(0.3) ? random.Below(2) * model.Count : random.Below(model.Count);
            int removed = Math.Min(random.Below(random.Chance(0.1) ? 300 : 3), Math.Max(model.Count - rank - 1, 0));
            List<byte[]> added = Draw(random, random.Below(4));
            LargeEdit edit = row.Replace(Stamp, 0, rank, removed, Pack(added), added.Count);
            if (random.Chance(0.2))
            {
                var draft = new LargeDraft(row);
                draft.AddEdit(edit);
                draft.View(Stamp, out _);
                draft.End();
                continue;
            }
            row.Apply(edit.Difference);
            model.RemoveRange(rank, removed);
            model.InsertRange(rank, added);
        }
    }

    private static List<byte[]> Draw(SeededRandom random, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => random.Chance(0.4) ? [7] : new byte[random.Below(40)])];

    private static byte[] Pack(List<byte[]> elements)
    {
        using var packed = new ByteWriter();
        elements.ForEach(element => ElementWriter.WriteBytes(packed, element));
        return packed.Written.ToArray();
    }

    private static LargeRow RowOf(List<byte[]> elements)
    {
        using var encoded = new ByteWriter();
        RowWriter.BeginValue(encoded, Stamp, RowKind.List, expiryMs: 0);
        ElementWriter.WriteHeader(encoded, elements.Count);
        encoded.Write(Pack(elements));
        LargeRow.TryMake(RowView.FromValidated(Stamp, encoded.Written), out LargeRow? row).ShouldBeTrue();
        return row!;
    }
}
