using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Large;

/// <summary>
/// Tests drafts: uncommitted changes of a large collection, which are applied in place, undone at the end, and then
/// committed as one patch.
/// </summary>
public sealed class LargeDraftTests
{
    private const int Elements = 1_000, Drafts = 100, ChangesMax = 24;

    private static readonly Version Stamp = new(1, 1);

    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void A_draft_shows_its_changes_then_undoes_them_and_its_patch_repeats_them(ulong seed)
    {
        var random = new SeededRandom(seed);
        List<byte[]> model = [.. Enumerable.Range(0, Elements).Select(_ => NewElement(random))];
        RowView.TryDecode(Stamp, Encode(model), out RowView first).ShouldBeTrue();
        LargeRow.TryMake(first, out LargeRow? row).ShouldBeTrue();
        for (int round = 0; round < Drafts; round++)
        {
            byte[] before = Encode(model);
            var draft = new LargeDraft(row);
            for (int left = random.Below(ChangesMax); left >= 0; left--)
            {
                if (random.Below(2) == 0)
                {
                    PopOrPush(draft, model, random);
                    continue;
                }
                draft.View(Stamp, out _);
                row.Flattened.SequenceEqual(Encode(model)).ShouldBeTrue($"the draft of round {round}");
                draft.AddEdit(Change(row, model, random));
            }
            using var patch = new ByteWriter();
            draft.WritePatch(patch);

            draft.End();
            row.Flattened.SequenceEqual(before).ShouldBeTrue($"the undo of round {round}");
            row.Apply(row.Patch(Stamp, 0, patch.Written).Difference);
            row.Flattened.SequenceEqual(Encode(model)).ShouldBeTrue($"the patch of round {round}");
        }
    }

    [Fact]
    public void Consecutive_pops_in_a_draft_keep_the_expiry_time_and_stop_before_the_last_element()
    {
        const long DeadlineMs = 5_000;
        RowView.TryDecode(Stamp, Encode([[1], [2], [3]], DeadlineMs), out RowView first).ShouldBeTrue();
        LargeRow.TryMake(first, out LargeRow? row).ShouldBeTrue();
        var draft = new LargeDraft(row);
        draft.QueueRunAt(Stamp, DeadlineMs + 1, atHead: true, pops: true).ShouldBeNull();

        QueueRun run = draft.QueueRunAt(Stamp, 0, atHead: true, pops: true)!;
        run.TryPop(out _).ShouldBeTrue();
        run.TryPop(out _).ShouldBeTrue();
        run.TryPop(out _).ShouldBeFalse();

        draft.View(Stamp, out _);
        row.Flattened.ToArray().ShouldBe(Encode([[3]], DeadlineMs));
    }

    [Fact]
    public void Pages_are_copied_on_write_only_while_a_snapshot_is_open()
    {
        RowView.TryDecode(Stamp, Encode([[1], [2]]), out RowView first).ShouldBeTrue();
        LargeRow.TryMake(first, out LargeRow? row).ShouldBeTrue();

        ContentSnapshot open = row.Freeze();
        row.Apply(row.Replace(Stamp, 0, rank: 0, removed: 1, [1, 7], 1).Difference);
        open.Pieces.Single().ToArray().ShouldBe([1, 1, 1, 2]);
        open.Dispose();

        ContentSnapshot closed = row.Freeze();
        closed.Dispose();
        row.Apply(row.Replace(Stamp, 0, rank: 0, removed: 1, [1, 9], 1).Difference);
        closed.Pieces.Single().ToArray().ShouldBe([1, 9, 1, 2]);
    }

    private static void PopOrPush(LargeDraft draft, List<byte[]> model, SeededRandom random)
    {
        bool atHead = random.Below(2) == 0, pops = random.Below(2) == 0;
        for (int left = random.Below(6); left >= 0; left--)
        {
            QueueRun run = draft.QueueRunAt(Stamp, 0, atHead, pops)!;
            if (pops)
            {
                run.TryPop(out ReadOnlySpan<byte> popped).ShouldBeTrue();
                popped.ToArray().ShouldBe(model[atHead ? 0 : ^1]);
                model.RemoveAt(atHead ? 0 : model.Count - 1);
                continue;
            }
            byte[] pushed = random.Below(20) == 0 ? new byte[random.Below(3_000)] : NewElement(random);
            run.Push(pushed);
            model.Insert(atHead ? 0 : model.Count, pushed);
        }
    }

    /// <summary>
    /// Makes a random change near one end of the list, so that changes are often adjacent or overlap.
    /// </summary>
    private static LargeEdit Change(LargeRow row, List<byte[]> model, SeededRandom random)
    {
        bool atHead = random.Below(2) == 0;
        if (random.Below(4) == 0)
        {
            byte[] rotated = model[atHead ? 0 : ^1];
            model.RemoveAt(atHead ? 0 : model.Count - 1);
            model.Insert(atHead ? model.Count : 0, rotated);
            return row.Rotate(Stamp, 0, atHead, out _);
        }
        int removed = random.Below(3), distance = random.Below(8);
        int rank = atHead ? distance : model.Count - removed - distance;
        byte[][] added = [.. Enumerable.Range(0, random.Below(3)).Select(_ => NewElement(random))];
        model.RemoveRange(rank, removed);
        model.InsertRange(rank, added);
        using var packed = new ByteWriter();
        foreach (byte[] element in added)
            ElementWriter.WriteBytes(packed, element);
        return row.Replace(Stamp, 0, rank, removed, packed.Written, added.Length);
    }

    private static byte[] NewElement(SeededRandom random) => BitConverter.GetBytes(random.Next())[random.Below(8)..];

    private static byte[] Encode(List<byte[]> elements, long deadlineMs = 0)
    {
        using var row = new ByteWriter();
        RowWriter.BeginValue(row, Stamp, RowKind.List, deadlineMs);
        ElementWriter.WriteHeader(row, elements.Count);
        elements.ForEach(element => ElementWriter.WriteBytes(row, element));
        return row.Written.ToArray();
    }
}
