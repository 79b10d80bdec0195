using System.Text;
using Torc.Base;
using Torc.Core.Cells.Streams;

namespace Torc.Tests.Core.Cells.Streams;

/// <summary>
/// Applies random changes to a stream's consumer groups, and compares them with a model made of dictionaries.
/// </summary>
public sealed class StreamGroupTests
{
    private sealed class Twin
    {
        public StreamId LastId;
        public readonly HashSet<string> Consumers = [];
        public readonly SortedDictionary<StreamId, (string Consumer, long DeliveredMs, long Deliveries)> Pending = [];
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void What_is_packed_is_what_plain_dictionaries_hold(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        var twins = new SortedDictionary<string, Twin>(StringComparer.Ordinal);
        byte[] packed = [];
        for (int change = 0; change < 2_000; change++)
        {
            packed = Change(packed, twins, $"g{random.Below(5)}", random);
            StreamGroups groups = new StreamView(packed).GroupList;
            groups.Count.ShouldBe(twins.Count);
            foreach ((string name, Twin twin) in twins)
            {
                groups.MoveNext().ShouldBeTrue();
                Encoding.ASCII.GetString(groups.Name).ShouldBe(name);
                using StreamGroup group = groups.Open();
                ShouldHold(group, twin, $"change {change}");
            }
        }
    }

    private static byte[] Change(byte[] packed, SortedDictionary<string, Twin> twins, string name, SeededRandom random)
    {
        var edit = new StreamEdit(new StreamView(packed));
        byte[] bytes = Encoding.ASCII.GetBytes(name);
        StreamGroups groups = new StreamView(packed).GroupList;
        groups.MoveTo(bytes).ShouldBe(twins.ContainsKey(name));
        StreamGroup? group = null;
        if (twins.TryGetValue(name, out Twin? twin) && random.Chance(0.02))
        {
            twins.Remove(name);
        }
        else
        {
            group = twin is null ? StreamGroup.Create(StreamId.Zero, StreamGroup.ReadUnknown) : groups.Open();
            twins[name] = twin ??= new Twin();
            if (random.Chance(0.3))
                group.MakeRoom([.. Enumerable.Range(0, random.Below(6)).Select(_ => new StreamId((ulong)random.Below(12), (ulong)random.Below(3)))]);
            for (int i = random.Below(5); i >= 0; i--)
                Change(group, twin, random);
        }
        edit.SetGroup(bytes, group);
        using (group)
            return StreamEditTests.Pack(edit, packed);
    }

    private static void Change(StreamGroup group, Twin twin, SeededRandom random)
    {
        string name = $"c{random.Below(6)}";
        var id = new StreamId((ulong)random.Below(12), (ulong)random.Below(3));
        int consumer = group.FindConsumer(Encoding.ASCII.GetBytes(name)), place = group.FindPending(id);
        (consumer >= 0).ShouldBe(twin.Consumers.Contains(name));
        (place >= 0).ShouldBe(twin.Pending.ContainsKey(id));
        if (consumer >= 0 && random.Chance(0.05))
        {
            group.RemoveConsumer(consumer);
            twin.Consumers.Remove(name);
            foreach (StreamId gone in twin.Pending.Where(pending => pending.Value.Consumer == name).Select(static pending => pending.Key).ToArray())
                twin.Pending.Remove(gone);
        }
        else if (place >= 0 && random.Chance(0.5))
        {
            group.RemovePending(place);
            twin.Pending.Remove(id);
        }
        else
        {
            consumer = consumer < 0 ? group.AddConsumer(Encoding.ASCII.GetBytes(name), random.Below(100)) : consumer;
            twin.Consumers.Add(name);
            long deliveredMs = random.Below(1_000), deliveries = random.Below(9);
            group.Give(id, consumer, deliveredMs, deliveries);
            twin.Pending[id] = (name, deliveredMs, deliveries);
            group.LastId = twin.LastId = id;
        }
    }

    private static void ShouldHold(StreamGroup group, Twin twin, string where)
    {
        group.LastId.ShouldBe(twin.LastId, where);
        group.PendingCount.ShouldBe(twin.Pending.Count, where);
        string[] names = [.. group.ConsumersByName().Select(place => Encoding.ASCII.GetString(group.NameOf(place)))];
        names.ShouldBe(twin.Consumers.Order(StringComparer.Ordinal), ignoreOrder: false, where);
        for (int place = 0; place < group.Consumers.Length; place++)
            group.Consumers[place].Pending.ShouldBe(
                twin.Pending.Values.Count(
                pending => pending.Consumer == Encoding.ASCII.GetString(group.NameOf(place))),
                where);
        group.Pending.ToArray().Select(entry => (entry.Id, (Encoding.ASCII.GetString(group.NameOf(entry.Consumer)), entry.DeliveredMs, entry.Deliveries)))
            .ShouldBe(twin.Pending.Select(static pending => (pending.Key, pending.Value)), where);
    }
}
