using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Holds;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Extends a transaction's holds (reservations of keys at their coordinators), and asks a quorum to confirm that each
/// key is unchanged. A hold alone does not prove that, because it blocks only the requests that pass through its
/// coordinator.
/// </summary>
internal sealed class HoldCheck
{
    private readonly int _firstPart; // the sequence number ("part") of this check's first request
    private int _outstanding;

    public HoldCheck(PlanContext context, IEnumerable<TransactionRow> rows)
    {
        _firstPart = context.IssuedCount;
        foreach (TransactionRow row in rows)
        {
            row.HoldRequestedMicros = context.Session.Now.MonotonicMicros;
            context.Issue(HoldCommands.NewRequest(context, HoldCommands.Extend, row.Keyspace, row.Key, row.HoldId));
            _outstanding++;
        }
    }

    public bool IsDone => _outstanding == 0;

    /// <summary>Whether any hold has ended, or its key may have changed.</summary>
    public bool IsLost { get; private set; }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart)
            return; // the reply to the release of an earlier hold
        IsLost |= ReplyReader.IsNull(reply) || ReplyReader.IsError(reply);
        _outstanding--;
    }
}
