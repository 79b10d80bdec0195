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
            if (group.Pending is [PendingEntry oldest, ..] && oldest.Id < FirstReferencedId)
                FirstReferencedId = oldest.Id;
        }
        if (LastDeletableId < FirstReferencedId)
            FirstReferencedId = LastDeletableId.Next;
    }

    /// <summary>Whether a group has lost a pending entry.</summary>
    public bool IsChanged { get; private set; }

    /// <summary>
    /// The greatest ID that may be deleted. With ACKED, some group has not yet read the later entries.
    /// </summary>
    internal StreamId LastDeletableId { get; } = StreamId.Max;

    /// <summary>Entries with lower IDs can be deleted without <see cref="PrepareDeletion"/>.</summary>
    internal StreamId FirstReferencedId { get; } = StreamId.Max;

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
            else if (_policy == ReferencePolicy.OnlyAcknowledged && group.FindPending(id) >= 0)
                return false;
        }
        return id <= LastDeletableId;
    }

    public void Dispose() => _groups.ForEach(static named => named.Group.Dispose());

    internal void Pack(ByteWriter to)
    {
        to.WriteNumber((ulong)_groups.Count);
        foreach ((byte[] name, StreamGroup group) in _groups)
        {
            to.WriteLengthPrefixed(name);
            int length = to.ReserveUInt32();
            group.Pack(to);
            to.PatchLength(length);
        }
    }

    private bool RemovePending(StreamGroup group, StreamId id)
    {
        int index = group.FindPending(id);
        if (index < 0)
            return false;
        group.RemovePending(index);
        IsChanged = true;
        return true;
    }
}
