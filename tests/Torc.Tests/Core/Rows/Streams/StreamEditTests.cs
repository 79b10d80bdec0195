using System.Globalization;
using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Large;
using Torc.Core.Rows.Streams;

namespace Torc.Tests.Core.Rows.Streams;

/// <summary>Applies random changes to packed streams, and compares them with a plain list as the model.</summary>
public sealed class StreamEditTests
{
    private sealed record ModelEntry(StreamId Id, string Fields);

    private static readonly string[] Names = ["a", "b", "temperature", ""];

    [Theory]
    [InlineData(1, 4)]
    [InlineData(2, 40)]
    [InlineData(3, 3_000)]
    public void A_packed_stream_matches_the_model(int seed, int valueBytesMax)
    {
        var random = new SeededRandom((ulong)seed);
        for (int round = 0; round < 12; round++)
        {
            byte[] packed = [];
            var model = new List<ModelEntry>();
            long added = 0;
            for (int change = 0; change < 150; change++)
            {
                packed = Change(packed, model, random, valueBytesMax, ref added);
                var stream = new StreamView(packed);
                string where = $"round {round}, change {change}";
                stream.Count.ShouldBe(model.Count, where);
                stream.EntriesAdded.ShouldBe(added, where);
                stream.FirstId.ShouldBe(model.Count == 0 ? StreamId.Zero : model[0].Id, where);
                StreamId from = RandomNearbyId(model, random), to = RandomNearbyId(model, random);
                Read(stream.Entries(from, to)).ShouldBe(model.Where(entry => entry.Id >= from && entry.Id <= to), where);
                Read(stream.Backwards(from, to)).ShouldBe(model.Where(entry => entry.Id >= from && entry.Id <= to).Reverse(), where);
                stream.HasAfter(from).ShouldBe(model.Exists(entry => entry.Id > from), where);
                new StreamFinder(stream).TryFind(from, out _).ShouldBe(model.Exists(entry => entry.Id == from), where);
            }
        }
    }

    /// <summary>These bytes are stored on disk and sent between nodes, so they must not change.</summary>
    [Fact]
    public void Encodings_are_frozen()
    {
        byte[] packed = Add([], new StreamId(300, 1), ("f", "v"));
        Convert.ToHexString(packed).ShouldBe(
            "13000000" + "00000000" + "01" + "01" + "AC0201" + "0000"
            + "0F000000" + "0100" + "AC0201" + "03010166" + "0001" + "00" + "020176" + "00");

        packed = Add(packed, new StreamId(301, 0), ("f", "w"));
        Convert.ToHexString(packed).ShouldBe(
            "19000000" + "00000000" + "02" + "02" + "AD0200" + "0000"
            + "15000000" + "0200" + "AC0201" + "03010166" + "0001" + "00" + "020176"
            + "0100" + "00" + "020177" + "00");

        using StreamGroup group = StreamGroup.Create(new StreamId(300, 1), 1);
        group.Assign(new StreamId(300, 1), group.AddConsumer("c"u8, 5), 6, 1);
        var edit = new StreamEdit(new StreamView([]));
        edit.SetGroup("g"u8, group);
        Convert.ToHexString(Pack(edit, [])).ShouldBe(
            "00000000" + "00000000" + "00" + "00" + "0000" + "0000" + "01" + "0167"
            + "10000000" + "AC0201" + "02" + "01" + "0163" + "05" + "00" + "01" + "AC0201" + "00" + "06" + "01");
    }

    [Fact]
    public void Entries_of_a_block_share_field_names_and_approximate_trimming_removes_whole_blocks()
    {
        byte[] packed = [];
        for (uint i = 1; i <= 250; i++)
            packed = Add(packed, new StreamId(i, 0), ("temperature", "7"));
        var stream = new StreamView(packed);
        stream.BlockCount.ShouldBe(3);
        packed.Length.ShouldBeLessThan(250 * 9);

        var edit = new StreamEdit(stream);
        edit.Trim(new StreamTrim(100, default, ByWholeBlocks: true, RemovedMax: 0)).ShouldBe(100);
        new StreamView(Pack(edit, packed)).Count.ShouldBe(150);
        edit = new StreamEdit(stream);
        edit.Trim(new StreamTrim(0, default, ByWholeBlocks: true, RemovedMax: 150)).ShouldBe(100);
        edit = new StreamEdit(stream);
        edit.Trim(new StreamTrim(null, new StreamId(201, 0), ByWholeBlocks: true, RemovedMax: 0)).ShouldBe(200);
    }

    [Fact]
    public void Adding_and_trimming_in_one_edit_leaves_an_empty_stream_with_the_new_last_ID()
    {
        NewStreamFields fields = FieldsOf(("a", "1"));
        byte[] packed = Add([], new StreamId(1, 1), ("a", "1"));
        var edit = new StreamEdit(new StreamView(packed));
        edit.Add(new StreamId(2, 2), fields);
        edit.Trim(new StreamTrim(0, default, ByWholeBlocks: false, RemovedMax: 0)).ShouldBe(2);

        var stream = new StreamView(Pack(edit, packed));
        (stream.Count, stream.EntriesAdded, stream.LastId, stream.BlockCount).ShouldBe((0, 2, new StreamId(2, 2), 0));
    }

    /// <summary>
    /// Arbitrary bytes must either decode or throw, without reading out of bounds or looping forever.
    /// </summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Corrupt_streams_fail_safely(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        byte[] packed = [];
        for (uint i = 1; i <= 120; i++)
            packed = Add(packed, new StreamId(i, i), (Names[i % 3], "value"));
        using StreamGroup group = StreamGroup.Create(new StreamId(3, 3), 3);
        for (uint i = 1; i <= 3; i++)
            group.Assign(new StreamId(i, i), group.AddConsumer(Encoding.ASCII.GetBytes($"consumer {i}"), 1), 2, 3);
        var edit = new StreamEdit(new StreamView(packed));
        edit.SetGroup("group"u8, group);
        packed = Pack(edit, packed);

        TryExercise(packed).ShouldBeTrue();
        for (int length = 1; length < packed.Length; length++)
            TryExercise(packed[..length]).ShouldBeFalse($"{length} bytes");
        for (int round = 0; round < 3_000; round++)
        {
            byte[] changed = [.. packed];
            for (int flips = 1 + random.Below(3); flips > 0; flips--)
                changed[random.Below(random.Chance(0.5) ? 40 : changed.Length)] = (byte)random.Below(256);
            TryExercise(changed);
        }
    }

    /// <summary>Reads the whole stream and makes some edits. Returns false if the bytes were rejected.</summary>
    private static bool TryExercise(byte[] packed)
    {
        try
        {
            var stream = new StreamView(packed);
            Read(stream.Entries(StreamId.Zero, StreamId.Max));
            Read(stream.Backwards(StreamId.Zero, StreamId.Max));
            StreamGroups groups = stream.GroupList;
            while (groups.MoveNext())
            {
                using StreamGroup group = groups.Open();
                _ = new StreamProgress(stream).LagOf(group);
                foreach (int consumer in group.ConsumersByName())
                    group.Assign(new StreamId(1, 1), consumer, 1, 1);
            }
            var edit = new StreamEdit(stream);
            edit.Remove([new StreamId(50, 50), new StreamId(7, 7)]);
            Pack(edit, packed);
            if (stream.LastId < StreamId.Max)
                Add(packed, stream.LastId.Next, ("a", "1"));
            return true;
        }
        catch (InvariantException)
        {
            return false;
        }
    }

    private static byte[] Change(byte[] packed, List<ModelEntry> model, SeededRandom random, int valueBytesMax, ref long added)
    {
        var stream = new StreamView(packed);
        var edit = new StreamEdit(stream);
        int choice = random.Below(10);
        if (choice < 2 && model.Count > 0)
        {
            StreamId[] ids = [.. Enumerable.Range(0, 1 + random.Below(6)).Select(_ => RandomNearbyId(model, random))];
            edit.Remove(ids).ShouldBe(model.RemoveAll(entry => ids.Contains(entry.Id)));
            return Pack(edit, packed);
        }
        if (choice < 9)
        {
            (string, string)[] fields = [.. Enumerable.Range(0, 1 + random.Below(2)).Select(_ => (
                Names[random.Below(2) * random.Below(Names.Length)],
                new string('v', random.Below(valueBytesMax))))];
            StreamId id = random.Chance(0.5) ? stream.LastId.Next : new StreamId(stream.LastId.Ms + 1 + (ulong)random.Below(300), (ulong)random.Below(3));
            edit.Add(id, FieldsOf(fields));
            model.Add(new ModelEntry(id, Text(fields)));
            added++;
        }
        if (choice > 6)
        {
            StreamTrim trim = random.Chance(0.5) ? new StreamTrim(random.Below(60), default, false, 0) : new StreamTrim(null, RandomNearbyId(model, random), false, 0);
            int removed = trim.CountMax is { } countMax ? Math.Max(model.Count - (int)countMax, 0) : model.Count(entry => entry.Id < trim.MinId);
            edit.Trim(trim).ShouldBe(removed);
            model.RemoveRange(0, removed);
        }
        return Pack(edit, packed);
    }

    /// <summary>Returns the ID of a random entry, an ID adjacent to it, or the minimum or maximum ID.</summary>
    private static StreamId RandomNearbyId(List<ModelEntry> model, SeededRandom random)
    {
        if (model.Count == 0 || random.Chance(0.1))
            return random.Chance(0.5) ? StreamId.Zero : StreamId.Max;
        StreamId id = model[random.Below(model.Count)].Id;
        return random.Below(4) switch { 0 => id.Next, 1 => id.Previous, _ => id };
    }

    private static byte[] Add(byte[] packed, StreamId id, params (string, string)[] fields)
    {
        var edit = new StreamEdit(new StreamView(packed));
        edit.Add(id, FieldsOf(fields));
        return Pack(edit, packed);
    }

    private static NewStreamFields FieldsOf(params (string Name, string Value)[] fields)
    {
        var added = new NewStreamFields();
        added.Begin(fields.Length);
        foreach ((string name, string value) in fields)
            added.Add(Encoding.ASCII.GetBytes(name), Encoding.ASCII.GetBytes(value));
        return added;
    }

    internal static byte[] Pack(in StreamEdit edit, byte[] before)
    {
        using ByteWriter patch = new(), to = new();
        patch.Write("before"u8);
        edit.WritePatch(patch);
        ValuePatch.Apply(RowKind.Stream, before, patch.Written[6..], to);
        return to.Written.ToArray();
    }

    private static List<ModelEntry> Read(StreamEntries entries)
    {
        var found = new List<ModelEntry>();
        while (entries.MoveNext())
            found.Add(new ModelEntry(entries.Id, Text(entries.Fields)));
        return found;
    }

    private static List<ModelEntry> Read(StreamEntriesBackwards entries)
    {
        var found = new List<ModelEntry>();
        while (entries.MoveNext())
            found.Add(new ModelEntry(entries.Id, Text(entries.Fields)));
        return found;
    }

    private static string Text(StreamFields fields)
    {
        var text = new StringBuilder();
        while (fields.MoveNext())
            text.Append(CultureInfo.InvariantCulture, $"{Encoding.ASCII.GetString(fields.Name)}={Encoding.ASCII.GetString(fields.Value)} ");
        return text.ToString();
    }

    private static string Text((string Name, string Value)[] fields) => string.Concat(fields.Select(static field => $"{field.Name}={field.Value} "));
}
