using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>Removes a consumer and any number of its pending entries from a group, in steps.</summary>
public sealed class ConsumerRemoval
{
    private StreamGroup? _group;
    private int _consumer;
    private StreamId? _current; // the entry whose removal has begun
    private StreamId _next;
    private bool _isRemoved;

    /// <summary>Returns the group without the consumer. It must not be changed any further.</summary>
    /// <param name="opened">The stored group. Unless an earlier step has begun, it is changed and returned.</param>
    /// <param name="consumer">The index of the consumer.</param>
    /// <param name="progress">The command's progress, which owns the result.</param>
    public static StreamGroup Run(StreamGroup opened, int consumer, CommandProgress progress)
    {
        ConsumerRemoval removal = progress.Resume<ConsumerRemoval>();
        if (removal._group is null)
        {
            removal._group = opened;
            removal._consumer = consumer;
            if (opened.Consumers[consumer].Pending == opened.PendingCount)
                opened.ClearPending(consumer);
        }
        if (!removal._isRemoved)
            removal.Remove(removal._group, progress);
        removal._group.Indexed.Blocks.Encode(progress);
        return removal._group;
    }

    private void Remove(StreamGroup group, CommandProgress progress)
    {
        while (group.Consumers[_consumer].Pending > 0)
        {
            _current ??= group.FindPendingFrom(_next, _consumer)?.Id ?? throw PackedParts.Malformed();
            if (!group.RemovePending(_current.Value))
                throw PackedParts.Malformed();
            _next = _current.Value;
            _current = null;
            progress.Advance(StreamGroup.RemovalCostBytes);
        }
        group.RemoveConsumer(_consumer);
        _isRemoved = true;
    }
}
