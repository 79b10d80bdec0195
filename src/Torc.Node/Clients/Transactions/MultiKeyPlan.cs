using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs a single command on several keys, such as SMOVE, LMOVE or RENAME, as a <see cref="Transaction"/>.
/// </summary>
internal sealed class MultiKeyPlan : CommandPlan, ITransactionBody
{
    private Transaction _transaction = null!;
    private DatabaseWideCommand? _keyByKey; // runs the command outside the transaction, which has too many keys

    public override void Start(PlanContext context) => Prepare(context).Begin();

    internal override Transaction Prepare(PlanContext context) =>
        _transaction ??= new Transaction(context, this) { UsesKeysOfCall = true };

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (_keyByKey is null)
        {
            _transaction.OnReply(part, reply);
            return;
        }
        _keyByKey.OnReply(part, reply);
        if (!_keyByKey.IsDone)
            return;
        context.Reply.Write(_keyByKey.Reply);
        _keyByKey.Dispose();
        context.Finish();
    }

    public override void OnClosed(PlanContext context) => _transaction.Close();

    public TransactionOutcome Run(Transaction unit)
    {
        unit.Context.Reply.Clear();
        new TransactionExecutor(unit).RunPlan(unit.Context.Call, unit.Context.Reply);
        return TransactionOutcome.Done;
    }

    public void OnDone(Transaction unit) => unit.Context.Finish();

    public void OnFailed(Transaction unit, ReadOnlySpan<byte> error)
    {
        unit.Context.Reply.Clear();
        // The roll-ups of TS.MADD can exceed the limit although the keys in its arguments do not.
        if (unit.Rows.Count > Transaction.KeysMax && unit.Context.Call.Spec.Has(CommandTraits.AtomicAtQuorum))
        {
            _keyByKey = new DatabaseWideCommand(unit.Context, unit.Context.Call, transaction: null);
            return;
        }
        unit.Context.Reply.Error(error);
        unit.Context.Finish();
    }
}
