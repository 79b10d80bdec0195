using Torc.Base;
using Torc.Core.Rows.Large;

namespace Torc.Tests.Core.Rows.Large;

public sealed class ChangedRangesTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    [InlineData(3UL)]
    public void The_splices_have_the_effect_of_all_replacements(ulong seed)
    {
        var random = new SeededRandom(seed);
        byte[] original = RandomBytes(random, 40_000);
        List<byte> model = [.. original];
        var ranges = new ChangedRanges();
        for (int edit = 1; edit <= 6_000; edit++)
        {
            ChangedRanges.Cursor cursor = default;
            for (int offset = random.Below(model.Count); offset <= model.Count; offset += random.Below(model.Count))
            {
                // A few replacements cover hundreds of runs.
                int lengthMax = random.Below(2_000) == 0 ? 5_000 : 4;
                int removed = Math.Min(random.Below(lengthMax), model.Count - offset);
                byte[] added = RandomBytes(random, random.Below(4));
                ranges.Replace(offset, removed, added, ref cursor);
                model.RemoveRange(offset, removed);
                model.InsertRange(offset, added);
                offset += added.Length;
            }
            if (edit % 200 == 0)
                Apply(ranges, original).SequenceEqual(model).ShouldBeTrue($"after {edit} edits");
        }
    }

    private static byte[] RandomBytes(SeededRandom random, int count) =>
        [.. Enumerable.Range(0, count).Select(_ => (byte)random.Below(256))];

    private static List<byte> Apply(ChangedRanges ranges, byte[] original)
    {
        using var bytes = new ByteWriter();
        var patch = new PatchWriter(bytes);
        ranges.WriteSplices(ref patch);
        List<byte> result = [];
        int copied = 0;
        for (var splices = new ValuePatch(patch.Header().Written); splices.MoveNext();)
        {
            result.AddRange(original.AsSpan(copied..(int)splices.Offset));
            result.AddRange(splices.Added);
            copied = (int)(splices.Offset + splices.Removed);
        }
        result.AddRange(original.AsSpan(copied));
        return result;
    }
}
