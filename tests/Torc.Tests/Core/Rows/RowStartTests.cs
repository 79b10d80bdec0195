using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Chunks;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>The start of a row gives the same listing as the entire row.</summary>
public sealed class RowStartTests
{
    private static readonly Version First = new(5 << 16, 7), Second = new(6 << 16, 7);

    [Theory]
    [InlineData("plain")]
    [InlineData("json")]
    [InlineData("later ttl")]
    [InlineData("later value")]
    [InlineData("manifest")]
    public void Every_start_gives_the_listing_of_the_row_or_nothing(string form)
    {
        using ByteWriter encoded = new(), expected = new(), buffer = new(), listed = new();
        Version max = Write(form, encoded);
        RowView.TryDecode(max, encoded.Written, out RowView row).ShouldBeTrue();
        RowWriter.CopyWithoutValues(expected, row);

        for (int length = 0; length <= Math.Min(encoded.Length, 200); length++)
        {
            if (!RowStart.TryDecode(max, encoded.Written[..length], encoded.Length, buffer, out RowView start))
            {
                length.ShouldBeLessThan(64);
                continue;
            }
            listed.Clear();
            RowWriter.CopyWithoutValues(listed, start);
            listed.Written.ToArray().ShouldBe(expected.Written.ToArray(), $"{length} bytes");
        }
    }

    [Fact]
    public void Random_bytes_are_refused_or_give_a_valid_row()
    {
        var random = new SeededRandom(1);
        using ByteWriter buffer = new(), listed = new();
        int decoded = 0;
        for (int round = 0; round < 50_000; round++)
        {
            byte[] start = [.. Enumerable.Range(0, 60).Select(_ => (byte)random.Below(random.Chance(0.5) ? 4 : 256))];
            if (!RowStart.TryDecode(Second, start, rowLength: random.Below(200), buffer, out RowView row))
                continue;
            listed.Clear();
            RowView.TryDecode(RowWriter.CopyWithoutValues(listed, row), listed.Written, out _).ShouldBeTrue();
            decoded++;
        }
        decoded.ShouldBeGreaterThan(100);
    }

    private static Version Write(string form, ByteWriter to)
    {
        byte[] value = new byte[1_000];
        if (form == "manifest")
        {
            ChunkManifest.WriteExtended(to, RowView.Absent, First, offset: 1 << 24, value);
            return First;
        }
        if (form is "plain" or "json")
            return RowWriter.Value(to, First, form == "json" ? RowKind.Json : RowKind.String, value, expiryMs: 99);
        using ByteWriter first = new(), second = new();
        RowView.TryDecode(RowWriter.String(first, First, value, expiryMs: 0), first.Written, out RowView row);
        Version version = form == "later ttl"
            ? RowWriter.Expiry(second, Second, First, RowKind.String, expiryMs: 99)
            : RowWriter.StringCell(second, Second, First, value);
        RowView.TryDecode(version, second.Written, out RowView delta).ShouldBeTrue();
        if (RowMerge.Merge(row, delta, to, out Version max) == MergeOutcome.Combined)
            return max;
        return RowWriter.Copy(to, delta);
    }
}
