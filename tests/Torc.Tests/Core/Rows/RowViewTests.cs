using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows;

/// <summary>
/// Tests the decoding of rows. A row consists of a base (version and data type), an expiry, and cells (versioned
/// values). A delta is the partial row that one write produces.
/// </summary>
public sealed class RowViewTests
{
    /// <summary>
    /// A simple row, which a single write produced, has its own faster decoder. Replicas of different releases compare
    /// row digests, so both decoders must compute the same one.
    /// </summary>
    [Fact]
    public void The_fast_paths_for_simple_rows_agree_with_the_general_decoder()
    {
        var version = new Version(0x1234_5678_9ABC, 77);
        byte[] ids = [13, 1, 0, 9, 0, 0, 0, 0, 0, 0, 0, 2, 5, 6];
        byte[] simpleFlags = [.. Enumerable.Range(0, 256).Select(i => (byte)i).Where(flags => SimpleRow.IsSimple([flags]))];
        simpleFlags.Length.ShouldBe(24);
        foreach (byte flags in simpleFlags)
        {
            byte[] deadline = RowCodec.HasExpiry(flags) ? [0x85, 0x03] : [];
            byte[] bytes = [flags, .. deadline, .. RowCodec.HasRequestIds(flags) ? ids : [], 42];
            for (int length = 1; length <= bytes.Length; length++)
            {
                var reader = new ByteReader(bytes.AsSpan(0, length));
                RowView.TryDecode(version, bytes.AsSpan(0, length), out _)
                    .ShouldBe(RowCodec.TryReadHead(ref reader, version, out _, out _, out _));
            }
            RowView.TryDecode(version, bytes, out RowView row).ShouldBeTrue();
            ulong cells = 0;
            foreach (RowCell cell in row.Cells)
                cells += cell.Digest();
            RowHead head = row.Head;
            ulong[] versions = [head.Base.Stamp, head.Base.ActorValue, head.Expiry.Stamp, head.Expiry.ActorValue];
            ulong[] words = [.. versions, (ulong)head.ExpiryMs, cells];
            row.Digest.ShouldBe(words.Aggregate((ulong)head.Kind + 1, StableHash.Combine));
            row.Value.ToArray().ShouldBe([42]);
        }
    }

    /// <summary>
    /// These bytes are stored on disk and sent between nodes. See <c>docs/internals/formats/row.md</c>.
    /// </summary>
    [Fact]
    public void Encodings_are_frozen()
    {
        Hex(Write(to => RowWriter.Tombstone(to, V(9)))).ShouldBe("08");
        Hex(Write(to => RowWriter.String(to, V(9), "hello"u8, 0))).ShouldBe("09" + "68656C6C6F");
        Hex(Write(to => RowWriter.String(to, V(9), ""u8, 0))).ShouldBe("09");
        Hex(Write(to => RowWriter.String(to, V(9), "hi"u8, 1_700_000_000_000))).ShouldBe("29" + "80D095FFBC31" + "6869");
        Hex(Write(to => RowWriter.StringCell(to, V(9), V(2), "5"u8))).ShouldBe("11" + "0200000000000000" + "0100000000000000" + "35");
        Hex(Write(to => RowWriter.Expiry(to, V(9), V(2), RowKind.String, 300))).ShouldBe("B1" + "0200000000000000" + "0100000000000000" + "AC02" + "00");
        Hex(Write(to => RowWriter.Expiry(to, V(9), V(2), RowKind.Hash, 0))).ShouldBe("B2" + "0200000000000000" + "0100000000000000" + "00" + "00");
        Hex(Write(to => RowWriter.Value(to, V(9), RowKind.List, [2, 1, 0x61], 0))).ShouldBe("0D" + "020161");
        Hex(Write(to => RowWriter.Value(to, V(9), RowKind.Json, "{}"u8, 0))).ShouldBe("0E" + "11" + "7B7D");

        EncodedRow set = Write(to => RowWriter.String(to, V(2), "5"u8, 0));
        Hex(set.Merge(Write(to => RowWriter.Expiry(to, V(9), V(2), RowKind.String, 300))))
            .ShouldBe("B1" + "0200000000000000" + "0100000000000000" + "AC02" + "01" + "1100" + "0135");
        var hash = new RowModel([(V(2), RowKind.Hash)], [], [new(RowKind.Hash, "f", V(9), "v"), new(RowKind.Hash, "g", V(3), null)]);
        Hex(hash.Encode()).ShouldBe(
            "92" + "0200000000000000" + "0100000000000000" + "02" + "02" + "0166" + "0176"
            + "2A" + "0300000000000000" + "0100000000000000" + "0167");
        Hex(hash.Encode().Merge(EncodedRow.Absent)).ShouldBe(Hex(hash.Encode()));
    }

    [Fact]
    public void Digests_are_frozen()
    {
        EncodedRow.Absent.View.Digest.ShouldBe(0UL);
        Write(to => RowWriter.Tombstone(to, V(9))).View.Digest.ShouldBe(0x31B25C77131108D9UL);
        Write(to => RowWriter.String(to, V(9), "hello"u8, 0)).View.Digest.ShouldBe(0x242E0026DB1D0306UL);
        Write(to => RowWriter.String(to, V(9), "hello"u8, 300)).View.Digest.ShouldBe(0x6C419456EB27A436UL);
    }

    [Fact]
    public void Kinds_are_frozen() =>
        Enum.GetValues<RowKind>().Select(kind => $"{kind} {(int)kind}").ShouldBe(
        [
            "None 0", "String 1", "Hash 2", "Set 3", "SortedSet 4", "List 5", "Counter 6", "Stream 7", "Json 8",
            "Suggestions 9", "Series 10", "Sibling 11", "Bloom 12", "JsonFragments 13", "Cuckoo 14",
            "CountMinSketch 15", "TopK 16", "TDigest 17", "VectorSet 18", "Array 19",
        ]);

    [Fact]
    public void A_string_row_exposes_its_versions_value_and_expiry()
    {
        RowView row = Write(to => RowWriter.String(to, V(9), "hello"u8, 500)).View;
        row.MaxVersion.ShouldBe(V(9));
        row.BaseVersion.ShouldBe(V(9));
        row.ExpiryVersion.ShouldBe(V(9));
        row.ValueVersion.ShouldBe(V(9));
        row.Kind.ShouldBe(RowKind.String);
        row.HasValue.ShouldBeTrue();
        row.HasExpiry.ShouldBeTrue();
        row.CellCount.ShouldBe(1);
        Encoding.ASCII.GetString(row.Value).ShouldBe("hello");
        row.IsLive(499).ShouldBeTrue();
        row.IsExpired(499).ShouldBeFalse();
        row.IsLive(500).ShouldBeFalse();
        row.IsExpired(500).ShouldBeTrue();
    }

    [Fact]
    public void A_delta_without_cells_is_a_row_that_is_not_live()
    {
        RowView row = Write(to => RowWriter.Expiry(to, V(9), V(2), RowKind.String, 300)).View;
        row.BaseVersion.ShouldBe(V(2));
        row.ExpiryVersion.ShouldBe(V(9));
        row.ExpiryMs.ShouldBe(300);
        row.HasValue.ShouldBeFalse();
        row.CellCount.ShouldBe(0);
        row.IsLive(0).ShouldBeFalse();
        row.IsExpired(300).ShouldBeTrue();
    }

    [Fact]
    public void Absent_and_deleted_rows_hold_nothing()
    {
        RowView.Absent.IsAbsent.ShouldBeTrue();
        RowView.Absent.IsLive(0).ShouldBeFalse();
        RowView.Tombstone(Version.None).IsAbsent.ShouldBeTrue();
        RowView deleted = RowView.Tombstone(V(3));
        deleted.IsAbsent.ShouldBeFalse();
        deleted.IsDeleted.ShouldBeTrue();
        deleted.IsLive(0).ShouldBeFalse();
        deleted.Encoded.SequenceEqual(Write(to => RowWriter.Tombstone(to, V(3))).Bytes).ShouldBeTrue();
        deleted.Digest.ShouldBe(Write(to => RowWriter.Tombstone(to, V(3))).View.Digest);
    }

    [Fact]
    public void A_collection_is_live_while_it_has_a_cell_that_is_not_a_tombstone()
    {
        var cells = new List<CellModel> { new(RowKind.Hash, "f", V(2), null) };
        new RowModel([(V(1), RowKind.Hash)], [], cells).Encode().View.IsLive(0).ShouldBeFalse();
        cells.Add(new CellModel(RowKind.Hash, "g", V(3), ""));
        new RowModel([(V(1), RowKind.Hash)], [], cells).Encode().View.IsLive(0).ShouldBeTrue();
    }

    [Fact]
    public void Cells_are_visited_in_order()
    {
        var model = new RowModel([(V(1), RowKind.Set)], [],
            [new(RowKind.Set, "b", V(2), ""), new(RowKind.Set, "a", V(3), null), new(RowKind.String, "", V(4), "stray")]);
        var seen = new List<string>();
        foreach (RowCell cell in model.Encode().View.Cells)
            seen.Add($"{cell.Kind} {Encoding.ASCII.GetString(cell.SubKey)} {cell.Version.Stamp} {cell.IsTombstone} {Encoding.ASCII.GetString(cell.Value)}");
        seen.ShouldBe(["String  4 False stray", "Set a 3 True ", "Set b 2 False "]);
    }

    [Fact]
    public void KEEPTTL_rewrites_the_old_expiry_time_with_the_new_version()
    {
        EncodedRow old = Write(to => RowWriter.String(to, V(1), "a"u8, 700));
        RowView kept = Write(to => RowWriter.StringKeepingExpiry(to, V(5), "b"u8, old.View)).View;
        kept.ExpiryMs.ShouldBe(700);
        kept.ExpiryVersion.ShouldBe(V(5));
        Write(to => RowWriter.StringKeepingExpiry(to, V(5), "b"u8, RowView.Tombstone(V(1)))).View.HasExpiry.ShouldBeFalse();
    }

    [Fact]
    public void Reading_and_merging_strings_allocates_nothing()
    {
        EncodedRow old = Write(to => RowWriter.String(to, V(1), "hello"u8, 0));
        EncodedRow expiry = Write(to => RowWriter.Expiry(to, V(2), V(1), RowKind.String, 500));
        using var into = new ByteWriter(4_096);
        ulong sum = 0;
        Allocations.MinBytes(() =>
        {
            for (int round = 0; round < 10_000; round++)
            {
                into.Clear();
                RowView.TryDecode(old.Max, old.Bytes, out RowView left);
                RowView.TryDecode(expiry.Max, expiry.Bytes, out RowView right);
                RowMerge.Merge(left, right, into, out _);
                sum += left.Digest + right.Digest + (RowMerge.ContainsWrite(left, right) ? 1UL : 0UL);
            }
        }).ShouldBe(0, $"sum {sum}");
    }

    private static EncodedRow Write(Func<ByteWriter, Version> write) => EncodedRow.Write(write);

    private static string Hex(EncodedRow row) => Convert.ToHexString(row.Bytes);

    private static Version V(ulong stamp) => new(stamp, 1);
}
