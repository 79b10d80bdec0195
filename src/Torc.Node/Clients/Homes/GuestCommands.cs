using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Clients.Homes;

/// <summary>
/// The body of a guest transaction: a command, or the commands between MULTI and EXEC, that another node has sent to
/// this node for execution. They run synchronously within one turn (processing pass) of the shard, and the sending node
/// replies to the client. The inherited callbacks for asynchronous execution are therefore never called, and throw.
/// </summary>
internal sealed class GuestCommands(PortableCall call) : CommandPlan, ITransactionBody
{
    private PlanContext _context = null!;
    private int _seed;

    /// <summary>Whether a blocking command, such as BLPOP, found no data, so that later commands must wait.</summary>
    public bool StopsPipeline => !call.Has(CallTraits.MultiExec) && _context.Call.Spec.Blocking is { BlocksOnlyWithOption: false }
        && ReplyReader.IsNull(_context.Reply.Written);

    /// <summary>Collects hit counts and key accesses, which are reported after the commit.</summary>
    public KeyUsage? Usage { get; } = call.Has(CallTraits.CountsKeyUsage) ? new KeyUsage() : null;

    public bool IsRead => call.Has(CallTraits.Read);

    public override void Start(PlanContext context) => throw OutsideTurn();

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) => throw OutsideTurn();

    public void OnDone(Transaction transaction) => throw OutsideTurn();

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error) => throw OutsideTurn();

    public TransactionOutcome Run(Transaction transaction)
    {
        ByteWriter reply = _context.Reply;
        reply.Clear();
        _context.Session.NoTouch = call.Has(CallTraits.NoTouch);
        var executor = new TransactionExecutor(transaction, Usage?.Begin());
        foreach ((int position, Request command) in call.Commands.Index())
        {
            // As in Redis, the arguments of a queued command are validated only now.
            int replyStart = reply.Length;
            bool isValid = command.Spec.Check?.Invoke(command, reply) != false;
            using ISuspendedScript? suspended =
                isValid ? command.Spec.Script?.RunInTransaction(executor, command, _seed + position, reply) : null;
            if (!isValid)
                executor.FailIfLimitError(command, reply, replyStart);
            else if (!command.Spec.IsScript)
                executor.Run(command, reply);
            if (suspended is not null || executor.NeedsSession || executor.HasExceededLimit)
                return TransactionOutcome.Suspended;
        }
        return TransactionOutcome.Done;
    }

    internal override Transaction Prepare(PlanContext context)
    {
        _seed = context.NewSeed();
        if (!call.Has(CallTraits.MultiExec))
        {
            _context = context;
            return new Transaction(context, this) { UsesCommandKeys = true };
        }
        // The context's request must be the command that started the transaction. That is EXEC, which was not sent to
        // this node, so an empty request stands in for it.
        _context = new PlanContext(context.Session, new Request(), this);
        var transaction = new Transaction(_context, this);
        foreach (Request command in call.Commands)
        {
            foreach (int keyIndex in command.Spec.Keys.Of(command.Arguments))
                transaction.Add(command.Keyspace, command.Arguments[keyIndex]);
        }
        return transaction;
    }

    private static InvariantException OutsideTurn() => new("a guest transaction was used outside a turn of its shard");
}
