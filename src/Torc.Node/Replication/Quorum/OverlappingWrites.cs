using System.Runtime.InteropServices;
using Torc.Core.Rows;

namespace Torc.Node.Replication.Quorum;

/// <summary>
/// The plain writes that a shard has sent to the replicas and not yet answered. Those of one key form a linked list, in
/// the order in which they were sent. <see cref="WriteOperation"/> uses it to keep them in that order.
/// </summary>
internal sealed class OverlappingWrites
{
    private readonly Dictionary<ulong, WriteOperation> _last = []; // by a hash of database and key

    public void Add(WriteOperation write)
    {
        ref WriteOperation? last = ref CollectionsMarshal.GetValueRefOrAddDefault(_last, write.DbKeyHash, out _);
        write.Previous = last;
        last?.Next = write;
        last = write;
        write.IsListed = true;
    }

    public void Remove(WriteOperation write)
    {
        if (!write.IsListed)
            return;
        write.IsListed = false;
        write.Previous?.Next = write.Next;
        if (write.Next is { } next)
            next.Previous = write.Previous;
        else if (write.Previous is { } previous)
            _last[write.DbKeyHash] = previous;
        else
            _last.Remove(write.DbKeyHash);
        write.Previous = null;
        write.Next = null;
    }

    public WriteOperation? LastOf(ulong dbKeyHash) => _last.GetValueOrDefault(dbKeyHash);

    /// <summary>Whether the ID is derived from the version of a listed write.</summary>
    public bool Contains(ulong dbKeyHash, RequestId id)
    {
        WriteOperation? write = LastOf(dbKeyHash);
        while (write is not null && write.PlainId != id)
            write = write.Previous;
        return write is not null;
    }

    /// <summary>Returns the last write that overwrites the given one, or null if there is none.</summary>
    public WriteOperation? FindLastOverwriteOf(WriteOperation write)
    {
        WriteOperation? other = LastOf(write.DbKeyHash);
        while (other is not null && !other.Replaces(write))
            other = other.Previous;
        return other;
    }
}
