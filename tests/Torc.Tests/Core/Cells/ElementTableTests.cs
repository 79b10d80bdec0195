using System.Text;
using Torc.Base;
using Torc.Core.Cells;

namespace Torc.Tests.Core.Cells;

/// <summary>Applies random changes to packed collections, and compares them with a plain list as the model.</summary>
public sealed class ElementTableTests
{
    private const long NowMs = 1_000;

    private sealed record Twin(string Name, string Value, double Score, long DeadlineMs);

    [Theory]
    [InlineData(RowKind.Set, 1)]
    [InlineData(RowKind.Hash, 2)]
    [InlineData(RowKind.SortedSet, 3)]
    [InlineData(RowKind.List, 4)]
    public void What_is_packed_is_what_a_plain_list_holds(RowKind kind, int seed)
    {
        var random = new SeededRandom((ulong)seed);
        for (int round = 0; round < 60; round++)
        {
            byte[] packed = [];
            var twins = new List<Twin>();
            for (int change = 0; change < 12; change++)
            {
                packed = Change(kind, packed, twins, random);
                Read(kind, packed).ShouldBe(twins, $"round {round}, change {change}");
            }
        }
    }

    [Fact]
    public void Fields_that_have_ended_are_passed_over_and_left_out()
    {
        byte[] packed = Pack(RowKind.Hash, [], (ref ElementTable fields) =>
        {
            fields.Add("old"u8, "1"u8, deadlineMs: NowMs);
            fields.Add("new"u8, "2"u8, deadlineMs: NowMs + 1);
        });

        new ElementReader(RowKind.Hash, packed, NowMs).Count().ShouldBe(1);
        new ElementReader(RowKind.Hash, packed, 0).Count().ShouldBe(2);
        ElementReader.HasLive(packed, NowMs).ShouldBeTrue();
        ElementReader.HasLive(packed, NowMs + 1).ShouldBeFalse();
        byte[] later = Pack(RowKind.Hash, packed, static (ref ElementTable fields) => fields.SetDeadline(fields.Find("new"u8), 0));
        ElementReader.HasDeadlines(later).ShouldBeFalse("no remaining field has a TTL");
        Read(RowKind.Hash, later).ShouldBe([new Twin("new", "2", 0, 0)]);
    }

    /// <summary>These bytes are stored on disk and sent between nodes, so they must not change.</summary>
    [Fact]
    public void Encodings_are_frozen()
    {
        Convert.ToHexString(Pack(RowKind.Set, [], static (ref ElementTable members) => members.Add("ab"u8))).ShouldBe("02" + "026162");
        Convert.ToHexString(Pack(RowKind.Hash, [], static (ref ElementTable fields) => fields.Add("f"u8, "v"u8))).ShouldBe("02" + "0166" + "0176");
        Convert.ToHexString(Pack(
            RowKind.Hash, [], static (ref ElementTable fields) => fields.Add("f"u8, "v"u8, deadlineMs: 300)))
            .ShouldBe("03" + "0166" + "0176" + "AC02");
        Convert.ToHexString(Pack(
            RowKind.SortedSet, [], static (ref ElementTable members) => members.Add("m"u8, score: 1.5)))
            .ShouldBe("02" + "000000000000F83F" + "016D");
    }

    [Theory]
    [InlineData(RowKind.Set)]
    [InlineData(RowKind.Hash)]
    [InlineData(RowKind.SortedSet)]
    public void Bytes_that_were_cut_off_are_an_error_and_no_read_behind_them(RowKind kind)
    {
        byte[] packed = Pack(kind, [], static (ref ElementTable elements) => elements.Add("member"u8, "value"u8, 2, 0));
        for (int length = 1; length < packed.Length; length++)
            Should.Throw<InvariantException>(() => Read(kind, packed[..length]), $"{length} bytes");
    }

    private delegate void Edit(ref ElementTable elements);

    private static byte[] Pack(RowKind kind, byte[] packed, Edit edit)
    {
        var elements = new ElementTable(kind, packed, NowMs);
        edit(ref elements);
        using var to = new ByteWriter();
        elements.Pack(to);
        elements.Dispose();
        return to.Written.ToArray();
    }

    private static byte[] Change(RowKind kind, byte[] packed, List<Twin> twins, SeededRandom random) => Pack(kind, packed, (ref ElementTable elements) =>
    {
        int many = random.Chance(0.1) ? 200 : random.Below(4);
        for (int i = 0; i <= many; i++)
        {
            string name = $"n{random.Below(many > 100 ? 300 : 12)}";
            byte[] bytes = Encoding.ASCII.GetBytes(name);
            int at = kind == RowKind.List ? random.Below(twins.Count + 1) : twins.FindIndex(twin => twin.Name == name);
            int place = kind == RowKind.List ? PlaceOf(elements, at) : elements.Find(bytes);
            (place >= 0).ShouldBe(kind == RowKind.List || at >= 0);
            var next = new Twin(
                name, kind == RowKind.Hash ? $"v{random.Below(100)}" : "",
                kind == RowKind.SortedSet ? random.Below(5) : 0,
                kind == RowKind.Hash && random.Chance(0.2) ? NowMs + 9 : 0);
            if (at >= 0 && at < twins.Count && random.Chance(0.4))
            {
                elements.Remove(place);
                twins.RemoveAt(at);
            }
            else if (kind == RowKind.List)
            {
                elements.Insert(place, bytes);
                twins.Insert(at, next);
            }
            else if (at < 0)
            {
                elements.Add(bytes, Encoding.ASCII.GetBytes(next.Value), next.Score, next.DeadlineMs);
                twins.Add(next);
            }
            else
            {
                twins[at] = next;
                if (kind == RowKind.Hash)
                    elements.SetValue(place, Encoding.ASCII.GetBytes(next.Value));
                if (kind == RowKind.Hash)
                    elements.SetDeadline(place, next.DeadlineMs);
                else if (kind == RowKind.SortedSet)
                    elements.SetScore(place, next.Score);
            }
        }
        if (kind == RowKind.SortedSet)
            twins.Sort(static (left, right) =>
                (left.Score, left.Name).CompareTo((right.Score, right.Name)) is var order
                && left.Score == right.Score
                ? string.CompareOrdinal(left.Name, right.Name) : order);
    });

    /// <summary>
    /// Returns the table slot of a list's n-th live element, or the end of the table if there is no such element.
    /// </summary>
    private static int PlaceOf(in ElementTable elements, int index)
    {
        int place = 0;
        for (; place < elements.Places; place++)
        {
            if (elements.IsLive(place) && index-- == 0)
                break;
        }
        return place;
    }

    private static List<Twin> Read(RowKind kind, byte[] packed)
    {
        var found = new List<Twin>();
        var elements = new ElementReader(kind, packed, NowMs);
        while (elements.MoveNext())
            found.Add(new Twin(Encoding.ASCII.GetString(elements.Name), Encoding.ASCII.GetString(elements.Value), elements.Score, elements.DeadlineMs));
        return found;
    }
}
