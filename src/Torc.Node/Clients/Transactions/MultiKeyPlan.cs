using Torc.Node.Clients.Plans;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs a single command on several keys, such as SMOVE, LMOVE or RENAME, as a <see cref="Transaction"/>.
/// </summary>
internal sealed class MultiKeyPlan : CommandPlan, ITransactionBody
{
    private Transaction _transaction = null!;

    public override void Start(PlanContext context) => Prepare(context).Begin();

    internal override Transaction Prepare(PlanContext context) =>
        _transaction ??= new Transaction(context, this) { UsesKeysOfCall = true };

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) => _transaction.OnReply(part, reply);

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
        unit.Context.Reply.Error(error);
        unit.Context.Finish();
    }
}
