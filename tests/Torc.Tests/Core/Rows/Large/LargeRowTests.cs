using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Rows.Large;

/// <summary>
/// Applies the same random changes to a large row, which is split into pages, and to a contiguous row, and compares the
/// two. A "difference" is the binary diff that replicates an edit.
/// </summary>
public sealed class LargeRowTests
{
    private ulong _stamp = 1;

    [Theory]
    [InlineData(RowKind.Set, 1)]
    [InlineData(RowKind.Hash, 2)]
    [InlineData(RowKind.SortedSet, 3)]
    [InlineData(RowKind.SortedSet, 4)]
    public void A_large_row_encodes_to_the_same_bytes_as_a_contiguous_row(RowKind kind, int seed)
    {
        var random = new SeededRandom((ulong)seed);
        for (int round = 0; round < 8; round++)
        {
            byte[] row = Pack(kind, [], (ref ElementTable elements) => Change(kind, ref elements, random.Fork($"{round}"), 300));
            LargeRow large = Make(row);
            for (int change = 0; change < 150; change++)
            {
                string label = $"{round}.{change}";
                int changeCount = random.Chance(0.1) ? 200 : 1 + random.Below(3);
                byte[] expected = Pack(kind, row, (ref ElementTable elements) => Change(kind, ref elements, random.Fork(label), changeCount));
                var table = new ElementTable(large, wallMs: 0);
                Change(kind, ref table, random.Fork(label), changeCount);
                LargeEdit edit = table.PackEdit(new Version(_stamp, 1), 0);
                table.Dispose();
                Convert.ToHexString(edit.Encoded).ShouldBe(Convert.ToHexString(expected), $"{label}: as an edit");
                ApplyAsReplica(large, edit, expected);
                row = expected;
                if (random.Chance(0.1))
                    CompareReaders(kind, large, row, random);
            }
        }
    }

    [Fact]
    public void Ranges_of_a_list_can_be_removed_and_inserted()
    {
        var random = new SeededRandom(5);
        var model = new List<string>(Enumerable.Range(0, 2_000).Select(static i => $"element {i}"));
        byte[] row = Pack(RowKind.List, [], (ref ElementTable elements) =>
        {
            foreach (string element in model)
                elements.Add(Encoding.ASCII.GetBytes(element));
        });
        LargeRow large = Make(row);
        for (int step = 0; step < 2_000; step++)
        {
            int rank = random.Chance(0.3) ? 0 : random.Chance(0.4) ? model.Count : random.Below(model.Count + 1);
            int removed = random.Chance(0.5) ? 0 : Math.Min(random.Chance(0.05) ? 300 : random.Below(4), model.Count - rank), added = random.Below(4);
            using var packed = new ByteWriter();
            for (int i = 0; i < added; i++)
                ElementWriter.WriteBytes(packed, Encoding.ASCII.GetBytes($"{step}.{i}{new string('x', random.Chance(0.02) ? 2_000 : 0)}"));
            LargeEdit edit = large.Replace(new Version(++_stamp, 1), 0, rank, removed, packed.Written, added);
            large.Apply(edit.Difference);
            model.RemoveRange(rank, removed);
            model.InsertRange(rank, Read(RowKind.List, packed.Written, added));
            large.Count.ShouldBe(model.Count);
        }
        large.View(new Version(_stamp, 1), out RowView view);
        var elements = new ElementReader(view, 0);
        foreach (string expected in model)
        {
            elements.MoveNext().ShouldBeTrue();
            Encoding.ASCII.GetString(elements.Name).ShouldBe(expected);
        }
        elements.MoveNext().ShouldBeFalse();
    }

    /// <summary>
    /// A row records the request IDs of all updates in flight, so that retries are recognized. A difference carries
    /// only the IDs that were added or removed.
    /// </summary>
    [Fact]
    public void A_difference_does_not_resend_unchanged_request_IDs()
    {
        const int inFlight = 60;
        LargeRow coordinator = Make(Pack(RowKind.Set, [], static (ref ElementTable members) =>
        {
            for (int i = 0; i < 500; i++)
                members.Add(Encoding.ASCII.GetBytes($"member {i}"));
        }));
        LargeRow replica = Make(coordinator.Encoded.ToArray());
        for (int change = 0; change < 3 * inFlight; change++)
        {
            using var requestIds = new ByteWriter();
            for (int i = Math.Max(0, change - inFlight); i <= change; i++)
                RowRequestIds.Write(requestIds, new RowRequestEntry(new RequestId(1, 0x1234_5678_0000_0000 + ((ulong)i * 977)), 0, ":1\r\n"u8));
            var version = new Version(++_stamp, 1);
            LargeEdit edit = coordinator.Replace(version, 0, change, 1, [3, 65, 66, (byte)change], 1);
            edit.AddRequestIds(version, requestIds.Written, out RowView edited);
            edited.RequestIds.SequenceEqual(requestIds.Written).ShouldBeTrue();
            byte[] difference = edit.Difference.ToArray(), expected = edit.Encoded.ToArray();
            difference.Length.ShouldBeLessThan(150);
            replica.TryEdit(version, difference, out edited).ShouldBeTrue();
            edited.RequestIds.SequenceEqual(requestIds.Written).ShouldBeTrue();
            foreach (LargeRow row in (LargeRow[])[coordinator, replica])
            {
                row.Apply(difference);
                row.Encoded.SequenceEqual(expected).ShouldBeTrue($"change {change}");
            }
        }
    }

    /// <summary>
    /// A difference from a peer or from the log may have been computed on contiguous rows, and so may split elements at
    /// any byte.
    /// </summary>
    [Fact]
    public void A_difference_that_splits_elements_cannot_be_applied_in_place()
    {
        byte[] row = Pack(RowKind.Set, [], static (ref ElementTable members) =>
        {
            for (int i = 0; i < 500; i++)
                members.Add(Encoding.ASCII.GetBytes($"member {i}"));
        });
        LargeRow large = Make(row);
        byte[] other = Pack(RowKind.Set, row, static (ref ElementTable members) => members.Add("member 5000"u8));
        using var difference = new ByteWriter();
        Difference.TryWrite(row, other, other.Length, difference).ShouldBeTrue();
        large.CanApply(new Version(_stamp, 1), difference.Written).ShouldBeFalse();
        var random = new SeededRandom(6);
        LargeEdit edit = large.Replace(new Version(_stamp, 1), 0, 7, 2, [3, 65, 66, 67], 1);
        byte[] valid = edit.Difference.ToArray();
        large.CanApply(new Version(_stamp, 1), valid).ShouldBeTrue();
        for (int i = 0; i < 2_000; i++)
        {
            byte[] corrupt = [.. valid];
            corrupt[random.Below(corrupt.Length)] ^= (byte)(1 << random.Below(8));
            if (large.CanApply(new Version(_stamp, 1), corrupt))
                ApplyToCopy(row, corrupt);
        }
    }

    private static void ApplyToCopy(byte[] row, byte[] difference)
    {
        LargeRow copy = Make(row, new Version(1, 1));
        using var expected = new ByteWriter();
        Difference.TryApply(row, difference, expected).ShouldBeTrue("it fits");
        copy.Apply(difference);
        copy.Encoded.SequenceEqual(expected.Written).ShouldBeTrue();
    }

    private void ApplyAsReplica(LargeRow large, LargeEdit edit, byte[] expected)
    {
        byte[] difference = edit.Difference.ToArray();
        large.TryEdit(new Version(_stamp, 1), difference, out RowView edited).ShouldBeTrue();
        edited.Length.ShouldBe(expected.Length);
        large.Apply(difference);
        Convert.ToHexString(large.Encoded).ShouldBe(Convert.ToHexString(expected), "after the change");
        RowView.TryDecode(new Version(_stamp, 1), expected, out RowView contiguous).ShouldBeTrue();
        large.View(new Version(_stamp, 1), out RowView view);
        view.Digest.ShouldBe(contiguous.Digest);
        view.ValueLength.ShouldBe(contiguous.ValueLength);
        view.Value.SequenceEqual(contiguous.Value).ShouldBeTrue();
        LargeRow.ChecksumOf(contiguous).ShouldBe(large.Checksum);
    }

    private void CompareReaders(RowKind kind, LargeRow large, byte[] row, SeededRandom random)
    {
        var version = new Version(_stamp, 1);
        RowView.TryDecode(version, row, out RowView contiguous).ShouldBeTrue();
        large.View(version, out RowView view);
        for (int i = 0; i < 50; i++)
        {
            byte[] name = Name(random);
            var left = new ElementReader(view, 0);
            var right = new ElementReader(kind, contiguous.Value, 0);
            left.MoveTo(name).ShouldBe(right.MoveTo(name));
            left.Remaining.ShouldBe(right.Remaining);
            left = new ElementReader(view, 0);
            right = new ElementReader(kind, contiguous.Value, 0);
            int skipped = random.Below(right.Remaining + 2);
            left.Skip(skipped).ShouldBe(right.Skip(skipped));
            bool isThere = right.MoveNext();
            left.MoveNext().ShouldBe(isThere);
            (!isThere || left.Name.SequenceEqual(right.Name)).ShouldBeTrue();
            if (kind == RowKind.SortedSet)
                new ElementReader(view, 0).RankOf(i / 4.0, name).ShouldBe(new ElementReader(kind, contiguous.Value, 0).RankOf(i / 4.0, name));
        }
    }

    private delegate void Edit(ref ElementTable elements);

    private byte[] Pack(RowKind kind, byte[] row, Edit change)
    {
        RowView.TryDecode(row.Length == 0 ? Version.None : new Version(_stamp, 1), row, out RowView before).ShouldBeTrue();
        var elements = new ElementTable(kind, before.Value, 0);
        change(ref elements);
        using var to = new ByteWriter();
        RowWriter.BeginValue(to, new Version(++_stamp, 1), kind, 0);
        elements.Pack(to);
        elements.Dispose();
        return to.Written.ToArray();
    }

    private LargeRow Make(byte[] row) => Make(row, new Version(_stamp, 1));

    private static LargeRow Make(byte[] row, Version version)
    {
        RowView.TryDecode(version, row, out RowView view).ShouldBeTrue();
        LargeRow.TryMake(view, out LargeRow? large).ShouldBeTrue();
        return large!;
    }

    private static byte[] Name(SeededRandom random)
    {
        int number = random.Below(600);
        return Encoding.ASCII.GetBytes($"name {number}{new string('x', number % 50 == 0 ? 1_500 : number % 30)}");
    }

    private static void Change(RowKind kind, ref ElementTable elements, SeededRandom random, int changeCount)
    {
        for (int i = 0; i < changeCount; i++)
        {
            byte[] name = Name(random);
            int slot = elements.Find(name);
            bool removes = random.Chance(0.45) && elements.Count > 1;
            if (slot < 0)
                elements.Add(
                    name, kind == RowKind.Hash ? Encoding.ASCII.GetBytes($"{random.Below(100)}") : default,
                    kind == RowKind.SortedSet ? random.Below(50) / 4.0 : 0);
            else if (removes)
                elements.Remove(slot);
            else if (kind == RowKind.Hash)
                elements.SetValue(slot, "another value"u8);
            else if (kind == RowKind.SortedSet)
                elements.SetScore(slot, random.Below(50) / 4.0);
        }
    }

    private static List<string> Read(RowKind kind, ReadOnlySpan<byte> packed, int count)
    {
        var found = new List<string>();
        using var value = new ByteWriter();
        ElementWriter.WriteHeader(value, count);
        value.Write(packed);
        var elements = new ElementReader(kind, value.Written, 0);
        while (elements.MoveNext())
            found.Add(Encoding.ASCII.GetString(elements.Name));
        return found;
    }
}
