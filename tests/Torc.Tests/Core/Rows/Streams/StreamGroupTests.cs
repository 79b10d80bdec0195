using System.Text;
using Torc.Base;
using Torc.Core.Rows;
using Torc.Core.Rows.Streams;

namespace Torc.Tests.Core.Rows.Streams;

/// <summary>
/// Applies random changes to a stream's consumer groups, whose pending entries are inline or in blocks, and compares
/// them with a model made of dictionaries.
/// </summary>
public sealed class StreamGroupTests
{
    private const int TimeMax = 1_000;

    /// <summary>A released entry has the empty consumer, and its release order as its time.</summary>
    private readonly record struct Delivery(string Consumer, long Time, long Deliveries);

    private sealed class GroupModel
    {
        public StreamId LastId;
        public long Releases;
        public readonly HashSet<string> Consumers = [];
        public readonly SortedDictionary<StreamId, Delivery> Pending = [];
    }

    /// <summary>The ranges of the two parts of an ID, and the size of a group's inline list.</summary>
    private readonly record struct Shape(int Milliseconds, int Sequences, int InlineMax)
    {
        public StreamId DrawId(SeededRandom random) =>
            new((ulong)random.Below(Milliseconds), (ulong)random.Below(Sequences));
    }

    [Theory]
    [InlineData(1, 12, 3, int.MaxValue)]
    [InlineData(2, 12, 3, 2)]
    [InlineData(3, 500, 3, 0)]
    [InlineData(4, 500, 3, 40)]
    [InlineData(5, 2, 800, 10)]
    [Trait("Category", "Long")]
    public void Packed_consumer_groups_match_the_model(int seed, int milliseconds, int sequences, int inlineMax)
    {
        var random = new SeededRandom((ulong)seed);
        var shape = new Shape(milliseconds, sequences, inlineMax);
        var models = new SortedDictionary<string, GroupModel>(StringComparer.Ordinal);
        byte[] packed = [];
        int changesWithBlocks = 0;
        for (int change = 0; change < 400; change++)
        {
            packed = Change(packed, models, $"g{random.Below(3)}", shape, random);
            PackedCheck.IsValid(RowKind.Stream, packed).ShouldBeTrue($"change {change}");
            changesWithBlocks += new StreamView(packed).HasPendingBlocks ? 1 : 0;
            StreamGroups groups = new StreamView(packed).GroupList;
            groups.Count.ShouldBe(models.Count);
            foreach ((string name, GroupModel model) in models)
            {
                groups.MoveNext().ShouldBeTrue();
                Encoding.ASCII.GetString(groups.Name).ShouldBe(name);
                using StreamGroup group = groups.Open();
                ShouldHold(group, model, shape.DrawId(random), $"change {change}");
            }
        }
        (changesWithBlocks > 200).ShouldBe(inlineMax < int.MaxValue);
    }

    [Fact]
    public void Pending_blocks_have_a_frozen_format() =>
        Convert.ToHexString(WithBlocks(entries: 1)).ShouldBe(
            "1E000000" + "00000000" + "8080808010" + "00" + "0000" + "0000" + "1E"
            + "1A000000" + "0000" + "0007" + "00" + "000001" + "010601" + "010001" + "85808080808080808001" + "0001"
            + "01" + "0167" + "FFFFFFFF" + "1E"
            + "0F000000" + "0000" + "01" + "01" + "0163" + "05" + "00" + "00" + "0701" + "00" + "00" + "0101");

    [Fact]
    public void A_group_whose_blocks_become_empty_has_the_format_that_older_versions_read()
    {
        byte[] packed = WithBlocks(entries: 300);
        using StreamGroup group = FirstGroupOf(packed), fresh = StreamGroup.Create(default, 0);
        fresh.AddConsumer("c"u8, 5);

        foreach (PendingEntry entry in group.PendingFrom(StreamId.Zero))
            group.RemovePending(entry.Id);

        Store(packed, "g"u8, group).ShouldBe(Store([], "g"u8, fresh));
    }

    [Fact]
    public void Entries_that_stay_pending_among_acknowledged_ones_share_blocks()
    {
        byte[] packed = WithBlocks(entries: 6_400);
        foreach (int[] batch in Enumerable.Range(7, 6_400).Where(static ms => ms % 100 != 0).Chunk(50))
        {
            using StreamGroup group = FirstGroupOf(packed);
            Array.ForEach(batch, ms => group.RemovePending(new StreamId((ulong)ms, 1)));
            packed = Store(packed, "g"u8, group);
        }

        var stream = new StreamView(packed);
        new StreamBlocks(packed.AsSpan(new StreamHeader(packed).EncodedLength), stream.PendingLength).Count
            .ShouldBeLessThan(10, "64 entries are left, each of which had three blocks to itself");
    }

    [Fact]
    public void Damaged_pending_blocks_are_refused_or_are_consistent()
    {
        var random = new SeededRandom(1);
        byte[] packed = WithBlocks(entries: 200);
        int refused = 0;
        for (int round = 0; round < 3_000; round++)
        {
            byte[] changed = [.. packed];
            changed[random.Chance(0.3) ? ^(1 + random.Below(30)) : random.Below(changed.Length)] =
                (byte)random.Below(256);
            if (!PackedCheck.IsValid(RowKind.Stream, changed))
            {
                refused++;
                continue;
            }
            if (new StreamView(changed).GroupList.Count == 0)
                continue;
            using StreamGroup group = FirstGroupOf(changed);
            group.IdleEntries(idleMs: 0, nowMs: 0).Count().ShouldBe(200);
            group.PendingFrom(StreamId.Zero, consumer: 0).Count(entry => group.RemovePending(entry.Id)).ShouldBe(200);
            group.FirstPending.ShouldBeNull();
        }
        refused.ShouldBeGreaterThan(2_000);
    }

    private static byte[] WithBlocks(int entries)
    {
        using StreamGroup group = StreamGroup.Create(default, 0);
        group.AddConsumer("c"u8, 5);
        for (uint ms = 7; ms < 7 + entries; ms++)
            group.Assign(new StreamId(ms, 1), consumer: 0, deliveredMs: 6, deliveries: 1);
        group.MoveToBlocks(inlineMax: 0, backlogMax: 0, movedMax: int.MaxValue);
        return Store([], "g"u8, group);
    }

    private static StreamGroup FirstGroupOf(byte[] packed)
    {
        StreamGroups groups = new StreamView(packed).GroupList;
        groups.MoveNext().ShouldBeTrue();
        return groups.Open();
    }

    private static byte[] Store(byte[] packed, ReadOnlySpan<byte> name, StreamGroup? group)
    {
        var edit = new StreamEdit(new StreamView(packed));
        edit.SetGroup(name, group);
        return StreamEditTests.Pack(edit, packed);
    }

    private static byte[] Change(
        byte[] packed, SortedDictionary<string, GroupModel> models, string name, Shape shape, SeededRandom random)
    {
        byte[] bytes = Encoding.ASCII.GetBytes(name);
        StreamGroups groups = new StreamView(packed).GroupList;
        groups.MoveTo(bytes).ShouldBe(models.ContainsKey(name));
        if (models.TryGetValue(name, out GroupModel? model) && random.Chance(0.02))
        {
            models.Remove(name);
            return Store(packed, bytes, null);
        }
        using StreamGroup group =
            model is null ? StreamGroup.Create(StreamId.Zero, StreamGroup.EntriesReadUnknown) : groups.Open();
        models[name] = model ??= new GroupModel();
        if (random.Chance(0.3))
            group.ReserveSlots([.. Enumerable.Range(0, random.Below(6)).Select(_ => shape.DrawId(random))]);
        double removes = random.Chance(0.2) ? 1 : 0.1;
        for (int left = random.Below(random.Chance(0.2) ? shape.Milliseconds * shape.Sequences : 5); left >= 0; left--)
            Change(group, model, shape.DrawId(random), random.Chance(removes), random);
        if (random.Chance(0.05))
            RemoveConsumer(group, model, $"c{random.Below(6)}");
        if (random.Chance(0.8))
            group.MoveToBlocks(shape.InlineMax, backlogMax: random.Below(50), movedMax: 1 + random.Below(2_000));
        ShouldHold(group, model, shape.DrawId(random), "before it is stored");
        return Store(packed, bytes, group);
    }

    private static void Change(StreamGroup group, GroupModel model, StreamId id, bool removes, SeededRandom random)
    {
        string name = $"c{random.Below(6)}";
        long deliveredMs = random.Chance(0.5) ? 5 : random.Below(TimeMax), deliveries = random.Below(9);
        Assert.Equal(model.Pending.ContainsKey(id), group.FindPending(id) is not null);
        if (removes)
        {
            Assert.Equal(model.Pending.Remove(id), group.RemovePending(id));
        }
        else if (random.Chance(0.1))
        {
            group.Release(id, deliveries);
            model.Pending[id] = new Delivery("", ++model.Releases, deliveries);
        }
        else
        {
            byte[] bytes = Encoding.ASCII.GetBytes(name);
            int consumer = model.Consumers.Add(name) ? group.AddConsumer(bytes, nowMs: 1) : group.FindConsumer(bytes);
            group.Assign(id, consumer, deliveredMs, deliveries);
            model.Pending[id] = new Delivery(name, deliveredMs, deliveries);
            group.LastId = id;
            model.LastId = id;
        }
    }

    private static void RemoveConsumer(StreamGroup group, GroupModel model, string name)
    {
        if (!model.Consumers.Remove(name))
            return;
        int consumer = group.FindConsumer(Encoding.ASCII.GetBytes(name));
        if (group.Consumers[consumer].Pending == group.PendingCount)
            group.ClearPending(consumer);
        foreach (StreamId id in model.Pending.Keys.Where(id => model.Pending[id].Consumer == name).ToArray())
        {
            model.Pending.Remove(id);
            group.RemovePending(id);
        }
        group.RemoveConsumer(consumer);
    }

    private static void ShouldHold(StreamGroup group, GroupModel model, StreamId from, string where)
    {
        KeyValuePair<StreamId, Delivery>[] all = [.. model.Pending];
        group.LastId.ShouldBe(model.LastId, where);
        group.PendingCount.ShouldBe(all.Length, where);
        group.ReleasedCount.ShouldBe(all.Count(static each => each.Value.Consumer == ""), where);
        (group.LastPending?.Id).ShouldBe(all.Length == 0 ? null : all[^1].Key, where);
        string[] names = [.. group.ConsumersByName().Select(index => Encoding.ASCII.GetString(group.NameOf(index)))];
        names.ShouldBe(model.Consumers.Order(StringComparer.Ordinal), ignoreOrder: false, where);
        ShouldBe(group.PendingFrom(StreamId.Zero), all);
        for (int index = 0; index < group.Consumers.Length; index++)
        {
            string name = Encoding.ASCII.GetString(group.NameOf(index));
            group.Consumers[index].Pending.ShouldBe(all.Count(each => each.Value.Consumer == name), where);
            ShouldBe(
                group.PendingFrom(from, index), all.Where(each => each.Value.Consumer == name && each.Key >= from));
        }
        ShouldBe(
            group.IdleEntries(idleMs: TimeMax / 2, nowMs: TimeMax),
            all.Where(static each => each.Value.Consumer == "" || each.Value.Time <= TimeMax / 2)
                .OrderBy(static each => (each.Value.Consumer != "", each.Value.Time)));

        void ShouldBe(IEnumerable<PendingEntry> found, IEnumerable<KeyValuePair<StreamId, Delivery>> expected) =>
            found.Select(each => (each.Id, DeliveryOf(each)))
                .SequenceEqual(expected.Select(static each => (each.Key, WithoutReleaseOrder(each.Value))))
                .ShouldBeTrue(where);

        Delivery DeliveryOf(PendingEntry entry) =>
            new(Encoding.ASCII.GetString(group.OwnerOf(entry)), entry.DeliveredMs, entry.Deliveries);

        static Delivery WithoutReleaseOrder(Delivery each) => each.Consumer == "" ? each with { Time = 0 } : each;
    }
}
