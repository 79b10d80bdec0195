using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions;

namespace Torc.Commands.Scripts;

/// <summary>
/// Keeps the keys of a long script locked. A lock expires after the operation timeout, so that a stalled node blocks no
/// key for long. While the script pauses, all its locks are extended once a third of that time has passed.
/// </summary>
internal sealed class LockRenewal(PlanContext context)
{
    private const int RenewalsPerTimeout = 3;

    private long _dueMicros; // no lock needs renewal earlier
    private int _firstPart, _outstanding;

    public bool IsUnderWay => _outstanding > 0;

    /// <summary>The last renewal found a lock that had expired: others may have changed its key.</summary>
    public bool IsLost { get; private set; }

    private long NowMicros => context.Session.Now.MonotonicMicros;

    private long IntervalMicros =>
        context.Session.Node.Options.OperationTimeoutMs * Instant.MicrosPerMs / RenewalsPerTimeout;

    /// <summary>False: no renewal is due.</summary>
    public bool TryBegin(TransactionRows rows)
    {
        if (NowMicros < _dueMicros)
            return false;
        _dueMicros = rows.Locked.Select(static row => row.AskedMicros).DefaultIfEmpty(NowMicros).Min() + IntervalMicros;
        if (NowMicros < _dueMicros)
            return false;
        IsLost = false;
        _firstPart = context.Issued;
        foreach (TransactionRow row in rows.Locked)
        {
            row.AskedMicros = NowMicros;
            context.Issue(LockCommands.NewRequest(context, LockCommands.Extend, row.Keyspace, row.Key, row.LockId));
            _outstanding++;
        }
        return IsUnderWay;
    }

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _firstPart)
            return; // to the release of an earlier lock
        IsLost |= ReplyReader.IsNull(reply) || ReplyReader.IsError(reply);
        _outstanding--;

        // Counted from the last reply, so that a slow renewal leaves the script time to run.
        _dueMicros = IsLost ? 0 : NowMicros + IntervalMicros;
    }
}
