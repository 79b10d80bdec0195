using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs a command such as DBSIZE, SCAN or FLUSHALL for a transaction or script. Such a command covers all keys, which
/// cannot be locked, so it runs directly on the store, outside the transaction.
/// </summary>
internal sealed class DatabaseWideCommand : ISubrequestSink, IDisposable
{
    private readonly PlanContext _outer; // the plan (multi-request command) that runs the transaction
    private readonly PlanContext _plan;
    // The outer plan numbers its subrequests ("parts") in sequence. This command's numbers start here.
    private readonly int _first;

    public DatabaseWideCommand(PlanContext outer, Request command, Transaction? transaction)
    {
        _outer = outer;
        _first = outer.IssuedCount;
        _plan = new PlanContext(outer.Session, command, command.Spec.MakePlan!(), this) { EnclosingTransaction = transaction };
        _plan.Plan.Start(_plan);
    }

    public bool IsDone => _plan.Finished;

    public ReadOnlySpan<byte> Reply => _plan.Reply.Written;

    public ReadOnlySpan<byte> LimitError => _plan.Reply.LimitErrorFrom(0);

    public void Take(Request part) => _outer.Send(part);

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (part < _first)
            return; // a late reply to a request that the outer plan issued before this command
        _plan.OnRequestAnswered();
        _plan.Plan.OnReply(_plan, part - _first, reply);
    }

    public void Close() => _plan.Plan.OnClosed(_plan);

    public void Dispose() => _plan.Reply.Dispose();
}
