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

    public bool CanRunOnOtherNode => true;

    public override void Start(PlanContext context)
    {
        if (IsRead)
            // A transaction that locks its keys reads them at the write consistency level, so make that the level that
            // the client chose for reads.
            context.Call.WriteLevel = context.Call.ReadLevel;
        Prepare(context).Begin();
    }

    internal override Transaction Prepare(PlanContext context) =>
        _transaction ??= new Transaction(context, this) { UsesCommandKeys = true };

    /// <summary>Handles the reply to a request that this plan has issued. The part is that request's number.</summary>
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

    public TransactionOutcome Run(Transaction transaction)
    {
        transaction.Context.Reply.Clear();
        new TransactionExecutor(transaction, readUsage?.Begin()).RunPlan(transaction.Context.Call, transaction.Context.Reply);
        return TransactionOutcome.Done;
    }

    public void OnDone(Transaction transaction)
    {
        readUsage?.Report(transaction.Context.Session.Node);
        transaction.Context.Finish();
    }

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        transaction.Context.Reply.Clear();
        // TS.MADD also writes the downsampled series of its keys, so it can exceed the key limit even if its arguments
        // do not. Commands marked AtomicAtQuorum can also run without a transaction, so fall back to that.
        if (transaction.Rows.CountKeys() > Transaction.KeysMax && transaction.RetryCheck is null
            && transaction.Context.Call.Spec.Has(CommandTraits.AtomicAtQuorum))
        {
            _keyByKey = new DatabaseWideCommand(transaction.Context, transaction.Context.Call, transaction: null);
            return;
        }
        transaction.Context.Reply.Error(error);
        transaction.Context.Finish();
    }
}
