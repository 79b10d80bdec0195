using Torc.Core.Rows;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Replication.Paxos;

/// <summary>
/// The latest forwarded requests that ended without a write. The sender's next write of the key records them in the
/// row, so that a retry does not run after that write (<see cref="InDoubtRequests"/>).
/// </summary>
internal sealed class UnrecordedRequests
{
    /// <summary>The capacity, which must cover the time that a reply takes to reach another node.</summary>
    private const int CountMax = 1024;

    private readonly (ulong DbKeyHash, RequestId Id, byte[] Reply)[] _entries =
        new (ulong, RequestId, byte[])[CountMax];
    private readonly HashSet<RequestId> _listed = [];
    private int _next;
    private ulong _newest;

    public void Add(ulong dbKeyHash, RequestId id, byte[] reply)
    {
        _entries[_next] = (dbKeyHash, id, reply);
        _next = (_next + 1) % CountMax;
        _newest = Math.Max(_newest, id.Number);
    }

    /// <summary>Appends the entries for the write's key that its sender may still retry.</summary>
    /// <param name="requestIds">The list of request IDs that the write stores.</param>
    /// <param name="write">A forwarded write.</param>
    /// <param name="numberMax">The highest ID number to append.</param>
    public void AppendTo(ByteWriter requestIds, Request write, ulong numberMax)
    {
        ulong numberMin = write.Attempt.FirstUnsettled;
        if (_newest < numberMin)
            return;
        _listed.Clear();
        foreach ((ulong dbKeyHash, RequestId id, byte[] reply) in _entries)
        {
            if (dbKeyHash != write.DbKeyHash || id.Node != write.OriginNode
                || id.Number < numberMin || id.Number > numberMax)
                continue;
            if (_listed.Count == 0) // the first match, which most writes never reach
                ReadListed(requestIds.Written);
            if (_listed.Add(id))
                RowRequestIds.Write(requestIds, new RowRequestEntry(id, 0, reply));
        }
    }

    private void ReadListed(ReadOnlySpan<byte> requestIds)
    {
        while (RowRequestIds.TryRead(ref requestIds, out RowRequestEntry entry))
            _listed.Add(entry.Id);
    }
}
