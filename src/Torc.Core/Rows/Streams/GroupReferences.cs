using Torc.Core.Rows.Steps;

namespace Torc.Core.Rows.Streams;

/// <summary>How deleting an entry treats the consumer groups that still refer to it.</summary>
public enum ReferencePolicy : byte
{
    /// <summary>KEEPREF: the entry's ID stays pending.</summary>
    Keep,

    /// <summary>DELREF: the ID is removed from the pending entries of every group.</summary>
    Delete,

    /// <summary>ACKED: the entry is deleted only if every group has read and acknowledged it.</summary>
    OnlyAcknowledged,
}

/// <summary>Opens all consumer groups of a stream, to apply a <see cref="ReferencePolicy"/> to its entries.</summary>
public sealed class GroupReferences : IDisposable
{
    private readonly List<(byte[] Name, StreamGroup Group)> _groups = [];
    private readonly ReferencePolicy _policy;

    public GroupReferences(scoped in StreamView stream, ReferencePolicy policy)
    {
        _policy = policy;
        for (StreamGroups groups = stream.GroupList; groups.MoveNext();)
        {
            StreamGroup group = groups.Open();
            _groups.Add((groups.Name.ToArray(), group));
            if (policy == ReferencePolicy.OnlyAcknowledged && group.LastId < LastDeletableId)
                LastDeletableId = group.LastId;
        }
    }

    /// <summary>Whether a group has lost a pending entry.</summary>
    public bool IsChanged => RemovedCount > 0;

    /// <summary>The number of pending entries that the groups have lost.</summary>
    internal long RemovedCount { get; private set; }

    /// <summary>
    /// The greatest ID that may be deleted. With ACKED, some group has not yet read the later entries.
    /// </summary>
    internal StreamId LastDeletableId { get; } = StreamId.Max;

    /// <summary>All groups, in name order.</summary>
    internal IEnumerable<(byte[] Name, StreamGroup? Group)> Groups => _groups!;

    /// <summary>Acknowledges an entry in one group, and returns whether it was pending there.</summary>
    public bool Acknowledge(ReadOnlySpan<byte> groupName, StreamId id)
    {
        foreach ((byte[] name, StreamGroup group) in _groups)
        {
            if (groupName.SequenceEqual(name))
                return RemovePending(group, id);
        }
        return false;
    }

    /// <summary>Applies the policy to an entry, and returns whether the entry may be deleted.</summary>
    public bool PrepareDeletion(StreamId id)
    {
        foreach ((_, StreamGroup group) in _groups)
        {
            if (_policy == ReferencePolicy.Delete)
                RemovePending(group, id);
            else if (_policy == ReferencePolicy.OnlyAcknowledged && group.FindPending(id) is not null)
                return false;
        }
        return id <= LastDeletableId;
    }

    public void Dispose() => _groups.ForEach(static named => named.Group.Dispose());

    /// <inheritdoc cref="PendingBlocks.Encode"/>
    internal void EncodePendingBlocks(CommandProgress progress)
    {
        foreach ((_, StreamGroup group) in _groups)
            group.Indexed.Blocks.Encode(progress);
    }

    /// <summary>
    /// Returns the lowest ID, from the given one on, that a group refers to. The entries in between can be deleted
    /// without <see cref="PrepareDeletion"/>.
    /// </summary>
    internal StreamId FindReferencedId(StreamId from)
    {
        StreamId first = LastDeletableId == StreamId.Max ? StreamId.Max : LastDeletableId.Next;
        foreach ((_, StreamGroup group) in _groups)
        {
            if (group.FindPendingFrom(from) is { } oldest && oldest.Id < first)
                first = oldest.Id;
        }
        return first;
    }

    private bool RemovePending(StreamGroup group, StreamId id)
    {
        bool wasPending = group.RemovePending(id);
        RemovedCount += wasPending ? 1 : 0;
        return wasPending;
    }
}
