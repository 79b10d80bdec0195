using System.Text;
using Torc.Base;
using Torc.Core.Rows;

namespace Torc.Tests.Core.Rows;

/// <summary>Applies random changes to packed collections, and compares them with a plain list as the model.</summary>
public sealed class ElementTableTests
{
    private const long NowMs = 1_000;

    private sealed record ModelElement(string Name, string Value, double Score, long DeadlineMs);

    [Theory]
    [InlineData(RowKind.Set, 1)]
    [InlineData(RowKind.Hash, 2)]
    [InlineData(RowKind.SortedSet, 3)]
    [InlineData(RowKind.List, 4)]
    public void A_packed_collection_matches_the_model(RowKind kind, int seed)
    {
        var random = new SeededRandom((ulong)seed);
        for (int round = 0; round < 60; round++)
        {
            byte[] packed = [];
            var model = new List<ModelElement>();
            for (int change = 0; change < 12; change++)
            {
                packed = Change(kind, packed, model, random);
                Read(kind, packed).ShouldBe(model, $"round {round}, change {change}");
            }
        }
    }

    [Fact]
    public void Expired_fields_are_skipped_on_read_and_dropped_on_write()
    {
        byte[] packed = Pack(RowKind.Hash, [], (ref ElementTable fields) =>
        {
            fields.Add("old"u8, "1"u8, expiryMs: NowMs);
            fields.Add("new"u8, "2"u8, expiryMs: NowMs + 1);
        });

        new ElementReader(RowKind.Hash, packed, NowMs).Count().ShouldBe(1);
        new ElementReader(RowKind.Hash, packed, 0).Count().ShouldBe(2);
        ElementReader.HasLiveField(packed, NowMs).ShouldBeTrue();
        ElementReader.HasLiveField(packed, NowMs + 1).ShouldBeFalse();
        byte[] later = Pack(RowKind.Hash, packed, static (ref ElementTable fields) => fields.SetExpiry(fields.Find("new"u8), 0));
        ElementReader.HasExpiries(later).ShouldBeFalse("no remaining field has a TTL");
        Read(RowKind.Hash, later).ShouldBe([new ModelElement("new", "2", 0, 0)]);
    }

    /// <summary>These bytes are stored on disk and sent between nodes, so they must not change.</summary>
    [Fact]
    public void Encodings_are_frozen()
    {
        Convert.ToHexString(Pack(RowKind.Set, [], static (ref ElementTable members) => members.Add("ab"u8))).ShouldBe("02" + "026162");
        Convert.ToHexString(Pack(RowKind.Hash, [], static (ref ElementTable fields) => fields.Add("f"u8, "v"u8))).ShouldBe("02" + "0166" + "0176");
        Convert.ToHexString(Pack(
            RowKind.Hash, [], static (ref ElementTable fields) => fields.Add("f"u8, "v"u8, expiryMs: 300)))
            .ShouldBe("03" + "0166" + "0176" + "AC02");
        Convert.ToHexString(Pack(
            RowKind.SortedSet, [], static (ref ElementTable members) => members.Add("m"u8, score: 1.5)))
            .ShouldBe("02" + "000000000000F83F" + "016D");
    }

    [Theory]
    [InlineData(RowKind.Set)]
    [InlineData(RowKind.Hash)]
    [InlineData(RowKind.SortedSet)]
    public void Truncated_input_throws_instead_of_reading_past_the_end(RowKind kind)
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

    private static byte[] Change(RowKind kind, byte[] packed, List<ModelElement> model, SeededRandom random) => Pack(kind, packed, (ref ElementTable elements) =>
    {
        int changeCount = random.Chance(0.1) ? 200 : random.Below(4);
        for (int i = 0; i <= changeCount; i++)
        {
            string name = $"n{random.Below(changeCount > 100 ? 300 : 12)}";
            byte[] bytes = Encoding.ASCII.GetBytes(name);
            int at = kind == RowKind.List ? random.Below(model.Count + 1) : model.FindIndex(element => element.Name == name);
            int slot = kind == RowKind.List ? SlotOf(elements, at) : elements.Find(bytes);
            (slot >= 0).ShouldBe(kind == RowKind.List || at >= 0);
            var next = new ModelElement(
                name, kind == RowKind.Hash ? $"v{random.Below(100)}" : "",
                kind == RowKind.SortedSet ? random.Below(5) : 0,
                kind == RowKind.Hash && random.Chance(0.2) ? NowMs + 9 : 0);
            if (at >= 0 && at < model.Count && random.Chance(0.4))
            {
                elements.Remove(slot);
                model.RemoveAt(at);
            }
            else if (kind == RowKind.List)
            {
                elements.Insert(slot, bytes);
                model.Insert(at, next);
            }
            else if (at < 0)
            {
                elements.Add(bytes, Encoding.ASCII.GetBytes(next.Value), next.Score, next.DeadlineMs);
                model.Add(next);
            }
            else
            {
                model[at] = next;
                if (kind == RowKind.Hash)
                    elements.SetValue(slot, Encoding.ASCII.GetBytes(next.Value));
                if (kind == RowKind.Hash)
                    elements.SetExpiry(slot, next.DeadlineMs);
                else if (kind == RowKind.SortedSet)
                    elements.SetScore(slot, next.Score);
            }
        }
        if (kind == RowKind.SortedSet)
            model.Sort(static (left, right) =>
                (left.Score, left.Name).CompareTo((right.Score, right.Name)) is var order
                && left.Score == right.Score
                ? string.CompareOrdinal(left.Name, right.Name) : order);
    });

    /// <summary>
    /// Returns the table slot of a list's n-th live element, or the end of the table if there is no such element.
    /// </summary>
    private static int SlotOf(in ElementTable elements, int index)
    {
        int slot = 0;
        for (; slot < elements.SlotCount; slot++)
        {
            if (elements.IsLive(slot) && index-- == 0)
                break;
        }
        return slot;
    }

    private static List<ModelElement> Read(RowKind kind, byte[] packed)
    {
        var found = new List<ModelElement>();
        var elements = new ElementReader(kind, packed, NowMs);
        while (elements.MoveNext())
            found.Add(new ModelElement(Encoding.ASCII.GetString(elements.Name), Encoding.ASCII.GetString(elements.Value), elements.Score, elements.ExpiryMs));
        return found;
    }
}
