using Torc.Base;

namespace Torc.Search.Aggregates.Reducers;

/// <summary>
/// Implements <c>RANDOM_SAMPLE</c>. Each value gets a random priority, and a group keeps the values with the highest
/// priorities, so merging the shards' samples still gives a uniform sample.
/// </summary>
internal sealed class SampleReducer(int slot, int size, SeededRandom random, Budget budget) : Reducer
{
    public const int SizeMax = 1000;

    private const int GroupBytes = 80;

    private readonly List<PriorityQueue<Value, ulong>> _samples = [];

    public override void AddGroup()
    {
        _samples.Add(new PriorityQueue<Value, ulong>());
        budget.AddMemory(GroupBytes);
    }

    public override void Add(int group, ReadOnlySpan<Value> row)
    {
        if (!row[slot].IsMissing)
            Offer(_samples[group], row[slot], random.Next());
    }

    public override void Encode(int group, ByteWriter to)
    {
        to.WriteUInt32((uint)_samples[group].Count);
        foreach ((Value value, ulong priority) in _samples[group].UnorderedItems)
        {
            to.WriteValue(value);
            to.WriteUInt64(priority);
        }
    }

    public override void Merge(int group, ref ByteReader from)
    {
        for (int left = from.ReadCount(); left > 0 && !from.Failed; left--)
            Offer(_samples[group], from.ReadValue(), from.ReadUInt64());
    }

    public override Value Result(int group)
    {
        budget.AddWork(_samples[group].Count);
        return Value.Of([.. _samples[group].UnorderedItems.Select(item => item.Element)]);
    }

    private void Offer(PriorityQueue<Value, ulong> sample, in Value value, ulong priority)
    {
        if (sample.Count < size)
        {
            sample.Enqueue(value, priority);
            budget.AddMemory(value.Bytes + sizeof(ulong));
        }
        else
        {
            budget.AddMemory(value.Bytes - sample.EnqueueDequeue(value, priority).Bytes);
        }
    }
}
