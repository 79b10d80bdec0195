using System.Text;
using Torc.Base;
using Torc.Core.Rows.Streams;

namespace Torc.Tests.Core.Rows.Streams;

/// <summary>
/// Applies random changes to a stream's consumer groups, and compares them with a model made of dictionaries.
/// </summary>
public sealed class StreamGroupTests
{
    private sealed class GroupModel
    {
        public StreamId LastId;
        public readonly HashSet<string> Consumers = [];
        public readonly SortedDictionary<StreamId, (string Consumer, long DeliveredMs, long Deliveries)> Pending = [];
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Packed_consumer_groups_match_the_model(int seed)
    {
        var random = new SeededRandom((ulong)seed);
        var models = new SortedDictionary<string, GroupModel>(StringComparer.Ordinal);
        byte[] packed = [];
        for (int change = 0; change < 2_000; change++)
        {
            packed = Change(packed, models, $"g{random.Below(5)}", random);
            StreamGroups groups = new StreamView(packed).GroupList;
            groups.Count.ShouldBe(models.Count);
            foreach ((string name, GroupModel model) in models)
            {
                groups.MoveNext().ShouldBeTrue();
                Encoding.ASCII.GetString(groups.Name).ShouldBe(name);
                using StreamGroup group = groups.Open();
                ShouldHold(group, model, $"change {change}");
            }
        }
    }

    private static byte[] Change(byte[] packed, SortedDictionary<string, GroupModel> models, string name, SeededRandom random)
    {
        var edit = new StreamEdit(new StreamView(packed));
        byte[] bytes = Encoding.ASCII.GetBytes(name);
        StreamGroups groups = new StreamView(packed).GroupList;
        groups.MoveTo(bytes).ShouldBe(models.ContainsKey(name));
        StreamGroup? group = null;
        if (models.TryGetValue(name, out GroupModel? model) && random.Chance(0.02))
        {
            models.Remove(name);
        }
        else
        {
            group = model is null ? StreamGroup.Create(StreamId.Zero, StreamGroup.EntriesReadUnknown) : groups.Open();
            models[name] = model ??= new GroupModel();
            if (random.Chance(0.3))
                group.ReserveSlots([.. Enumerable.Range(0, random.Below(6)).Select(_ => new StreamId((ulong)random.Below(12), (ulong)random.Below(3)))]);
            for (int i = random.Below(5); i >= 0; i--)
                Change(group, model, random);
        }
        edit.SetGroup(bytes, group);
        using (group)
            return StreamEditTests.Pack(edit, packed);
    }

    private static void Change(StreamGroup group, GroupModel model, SeededRandom random)
    {
        string name = $"c{random.Below(6)}";
        var id = new StreamId((ulong)random.Below(12), (ulong)random.Below(3));
        int consumer = group.FindConsumer(Encoding.ASCII.GetBytes(name)), index = group.FindPending(id);
        (consumer >= 0).ShouldBe(model.Consumers.Contains(name));
        (index >= 0).ShouldBe(model.Pending.ContainsKey(id));
        if (consumer >= 0 && random.Chance(0.05))
        {
            group.RemoveConsumer(consumer);
            model.Consumers.Remove(name);
            foreach (StreamId gone in model.Pending.Where(pending => pending.Value.Consumer == name).Select(static pending => pending.Key).ToArray())
                model.Pending.Remove(gone);
        }
        else if (index >= 0 && random.Chance(0.5))
        {
            group.RemovePending(index);
            model.Pending.Remove(id);
        }
        else
        {
            consumer = consumer < 0 ? group.AddConsumer(Encoding.ASCII.GetBytes(name), random.Below(100)) : consumer;
            model.Consumers.Add(name);
            long deliveredMs = random.Below(1_000), deliveries = random.Below(9);
            group.Assign(id, consumer, deliveredMs, deliveries);
            model.Pending[id] = (name, deliveredMs, deliveries);
            group.LastId = model.LastId = id;
        }
    }

    private static void ShouldHold(StreamGroup group, GroupModel model, string where)
    {
        group.LastId.ShouldBe(model.LastId, where);
        group.PendingCount.ShouldBe(model.Pending.Count, where);
        string[] names = [.. group.ConsumersByName().Select(index => Encoding.ASCII.GetString(group.NameOf(index)))];
        names.ShouldBe(model.Consumers.Order(StringComparer.Ordinal), ignoreOrder: false, where);
        for (int index = 0; index < group.Consumers.Length; index++)
            group.Consumers[index].Pending.ShouldBe(
                model.Pending.Values.Count(
                pending => pending.Consumer == Encoding.ASCII.GetString(group.NameOf(index))),
                where);
        group.Pending.ToArray().Select(entry => (entry.Id, (Encoding.ASCII.GetString(group.NameOf(entry.Consumer)), entry.DeliveredMs, entry.Deliveries)))
            .ShouldBe(model.Pending.Select(static pending => (pending.Key, pending.Value)), where);
    }
}
