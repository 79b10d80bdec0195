using Torc.Node.Clients.Plans;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs a single command on several keys, such as SMOVE, RENAME or MGET, as a <see cref="Transaction"/>.
/// </summary>
/// <param name="readUsage">The key statistics of a plain read such as MGET, or null for other commands.</param>
internal sealed class MultiKeyPlan(KeyUsage? readUsage = null) : CommandPlan, ITransactionBody
{
    private Transaction _transaction = null!;
    private DatabaseWideCommand? _keyByKey; // runs the command non-atomically if it has too many keys for a transaction

    public KeyUsage? Usage => readUsage;

    public bool IsRead => readUsage is not null;

    public bool IsPortable => true;

    public override void Start(PlanContext context)
    {
        if (IsRead)
            // If the transaction has to hold (reserve) its keys, it reads them at the write level.
            context.Call.WriteLevel = context.Call.ReadLevel;
        Prepare(context).Begin();
    }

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
        new TransactionExecutor(unit, readUsage?.Begin()).RunPlan(unit.Context.Call, unit.Context.Reply);
        return TransactionOutcome.Done;
    }

    public void OnDone(Transaction unit)
    {
        readUsage?.Report(unit.Context.Session.Node);
        unit.Context.Finish();
    }

    public void OnFailed(Transaction unit, ReadOnlySpan<byte> error)
    {
        unit.Context.Reply.Clear();
        // TS.MADD also writes the roll-ups (downsampled series) of its keys, so it can exceed the key limit even if its
        // arguments do not.
        if (unit.Rows.CountKeys() > Transaction.KeysMax && unit.Context.Call.Spec.Has(CommandTraits.AtomicAtQuorum))
        {
            _keyByKey = new DatabaseWideCommand(unit.Context, unit.Context.Call, transaction: null);
            return;
        }
        unit.Context.Reply.Error(error);
        unit.Context.Finish();
    }
}
