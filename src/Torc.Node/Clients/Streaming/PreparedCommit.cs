using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Transactions.Commits;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Streaming;

/// <summary>
/// Commits a <see cref="PreparedWrite"/> in a transaction that holds all keys of the command. The value was computed
/// without holds, so that other clients could keep using the sources. If one of them has changed since, the command
/// runs again, and this time keeps its holds until it has finished, because a busy source would always change.
/// </summary>
internal sealed class PreparedCommit : ITransactionBody
{
    private readonly PlanContext _context;
    private readonly Transaction _transaction;
    private readonly HoldRenewal _renewal;
    private PreparedWrite _write;
    private PlanSteps? _steps; // the latest run under holds
    private bool _isSuspended;

    public PreparedCommit(PlanContext context, PreparedWrite write)
    {
        _context = context;
        _write = write;
        _renewal = new HoldRenewal(context);
        // Presetting the outcome makes the transaction skip the optimistic run.
        _transaction = new Transaction(context, this)
        {
            UsesCommandKeys = true,
            OptimisticOutcome = BatchOutcome.Rejected,
        };
    }

    public void Begin() => _transaction.Begin();

    public void OnReply(int part, ReadOnlySpan<byte> reply)
    {
        if (_steps?.TryTakeReply(part, reply) == true)
        {
            Advance();
        }
        else if (_renewal.IsInProgress)
        {
            _renewal.OnReply(part, reply);
            if (_renewal is { IsInProgress: false, IsLost: true })
                StartOver();
            else
                Advance();
        }
        else if (!_isSuspended)
        {
            _transaction.OnReply(part, reply);
        }
    }

    public void Close()
    {
        _steps?.Stop();
        _transaction.Close();
    }

    public TransactionOutcome Run(Transaction transaction)
    {
        _context.Reply.Clear();
        var executor = new TransactionExecutor(transaction);
        if (_write.Sources.All(IsUnchanged))
            executor.RunPlan(_context.Call, _write, _context.Reply);
        else
            executor.RunPlan(_context.Call, _context.Reply);
        if (transaction.IsMissingRows || !Handover.Is(_context.Reply.Written))
            return TransactionOutcome.Done;
        _steps = new PlanSteps(_context, _context.Call.Spec.LongCommand!, Handover.PartsOf(_context.Reply.Written));
        _isSuspended = true;
        _context.Reply.Clear();
        // The steps start with the reply to this request, because they must not end while the body is running.
        _steps.Yield();
        return TransactionOutcome.Suspended;
    }

    public void OnDone(Transaction transaction) => _context.Finish();

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        _context.Reply.Clear();
        _context.Reply.Error(error);
        _context.Finish();
    }

    private bool IsUnchanged((int KeyAt, Version Version) source) =>
        _transaction.IsHeld(_context.Call.Keyspace, _context.Arguments[source.KeyAt], out Version version)
        && version == source.Version;

    private void Advance()
    {
        if (!_isSuspended)
            return;
        _steps!.Resume();
        if (_renewal.IsInProgress || _renewal.TryBegin(_transaction.Rows) || !_steps.IsDone)
            return;
        _isSuspended = false;
        if (_steps.Error is { } error)
        {
            _context.Reply.Error(error);
            _transaction.Discard();
            return;
        }
        _write = _steps.Write!;
        _transaction.RunOnHeldRows();
    }

    private void StartOver()
    {
        _isSuspended = false;
        _steps!.Stop();
        _transaction.RunAgain();
    }
}
