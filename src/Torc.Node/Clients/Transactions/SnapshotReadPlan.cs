// Runs a command that reads several keys, such as SINTER or SORT BY, so that it never sees part of a transaction. It
// uses the first of these methods that succeeds:
//
//   1. A read-only transaction without holds, as for MGET. That takes one round trip, but needs the rows on one shard.
//   2. The command's own requests, checked afterward (CheckedRead). They leave large values where they are and block no
//      writer, but fail if a key changes during the read.
//   3. A transaction that holds the keys, which succeeds however busy they are.
//   4. The command's own requests without a check, if the keys also exceed the limits of a transaction.

using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

internal sealed class SnapshotReadPlan : CommandPlan, ITransactionBody
{
    public const int CheckedReadsMax = 2;

    private Transaction _transaction = null!;
    private CheckedRead? _checked;
    private DatabaseWideCommand? _unchecked;
    private int _checkedReads;

    public KeyUsage Usage { get; } = new();

    public bool IsRead => true;

    public bool CanRunOnOtherNode => true;

    public override void Start(PlanContext context)
    {
        context.Call.WriteLevel = context.Call.ReadLevel; // holds read their keys at the write level
        _transaction = new Transaction(context, this) { UsesCommandKeys = true };
        _transaction.Begin();
    }

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_checked is not null)
            OnCheckedReply(context, _checked, part, reply);
        else if (_unchecked is not null)
            OnUncheckedReply(context, _unchecked, part, reply);
        else
            _transaction.OnReply(part, reply);
    }

    public override void OnClosed(PlanContext context) => _transaction.Close();

    public TransactionOutcome Run(Transaction transaction)
    {
        PlanContext context = transaction.Context;
        context.Reply.Clear();
        new TransactionExecutor(transaction, Usage.Begin()).RunPlan(context.Call, context.Reply);
        return TransactionOutcome.Done;
    }

    public bool TryRunWithoutHolds(Transaction transaction)
    {
        if (_checkedReads == CheckedReadsMax)
            return false;
        _checkedReads++;
        _checked = new CheckedRead(transaction.Context);
        return true;
    }

    public void OnDone(Transaction transaction)
    {
        Usage.Report(transaction.Context.Session.Node);
        transaction.Context.Finish();
    }

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        PlanContext context = transaction.Context;
        context.Reply.Clear();
        if (ErrorKinds.IsStoreFailure(error))
        {
            context.Reply.Error(error);
            context.Finish();
            return;
        }
        context.ReleaseMemory();
        _unchecked = new DatabaseWideCommand(context, context.Call, transaction: null);
    }

    private void OnCheckedReply(PlanContext context, CheckedRead read, int part, ReadOnlySpan<byte> reply)
    {
        read.OnReply(part, reply);
        if (read.Phase is not (CheckedReadPhase.Done or CheckedReadPhase.KeyChanged))
            return;
        _checked = null;
        if (read.Phase == CheckedReadPhase.Done)
            Finish(context, read.Reply);
        else
            _transaction.Begin();
        read.Dispose();
    }

    private static void OnUncheckedReply(
        PlanContext context, DatabaseWideCommand read, int part, ReadOnlySpan<byte> reply)
    {
        read.OnReply(part, reply);
        if (!read.IsDone)
            return;
        Finish(context, read.Reply);
        read.Dispose();
    }

    private static void Finish(PlanContext context, ReadOnlySpan<byte> reply)
    {
        context.Reply.Clear();
        context.Reply.Write(reply);
        context.Finish();
    }
}
