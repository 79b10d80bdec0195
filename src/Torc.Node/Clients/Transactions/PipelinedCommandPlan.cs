using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Runs a pipelined command on one key as a <see cref="Transaction"/>, so that it commits in one group with the
/// commands around it.
/// </summary>
/// <remarks>
/// Unlike other transactions, it does not fall back to holding (locking) its key. If no group can commit it, it ends
/// with <see cref="RunsAlone"/>, and <see cref="CommandScheduler"/> sends it like an unpipelined command.
/// </remarks>
internal sealed class PipelinedCommandPlan : CommandPlan, ITransactionBody
{
    /// <summary>
    /// The flags of commands that cannot run on a transaction's working copy of a row, because they need its stored
    /// version, its idle time or the chunks of a large value.
    /// </summary>
    private const CommandFlags NeedsStoredRow = CommandFlags.NoMulti | CommandFlags.UpdatesRange;

    private Transaction? _transaction;

    /// <summary>Whether the command has not run, and must be sent by itself.</summary>
    public bool RunsAlone { get; private set; }

    public KeyUsage Usage { get; } = new();

    public bool IsRead { get; private set; }

    public bool CanRunOnOtherNode => true;

    public override void Start(PlanContext context)
    {
        bool isLone = _transaction?.OptimisticOutcome is null && context.Session.PipelinedPlans.Count == 0;
        if (!isLone && Prepare(context) is { } transaction)
            transaction.Begin();
        else
            RunAlone(context);
    }

    internal override Transaction? Prepare(PlanContext context)
    {
        IsRead = context.Call.Kind == CommandKind.Read;
        return _transaction ??= MayJoinGroup(context) ? new Transaction(context, this) { UsesCommandKeys = true } : null;
    }

    /// <summary>Handles the reply to a request that this plan has issued. The part is that request's number.</summary>
    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply)
    {
        if (RunsAlone)
            RunAlone(context);
        else
            _transaction!.OnReply(part, reply);
    }

    public override void OnClosed(PlanContext context) => _transaction?.Close();

    public TransactionOutcome Run(Transaction transaction)
    {
        transaction.Context.Reply.Clear();
        new TransactionExecutor(transaction, Usage.Begin()).Run(transaction.Context.Call, transaction.Context.Reply);
        return TransactionOutcome.Done;
    }

    public bool TryRunWithoutHolds(Transaction transaction)
    {
        RunAlone(transaction.Context);
        return true;
    }

    public void OnDone(Transaction transaction)
    {
        Usage.Report(transaction.Context.Session.Node);
        transaction.Context.Finish();
    }

    public void OnFailed(Transaction transaction, ReadOnlySpan<byte> error)
    {
        transaction.Context.Reply.Clear();
        transaction.Context.Reply.Error(error);
        transaction.Context.Finish();
    }

    private bool MayJoinGroup(PlanContext context)
    {
        Request call = context.Call;
        ClusterMap map = context.Session.View.Map!;
        // CLIENT TRACKING NOLOOP must know which client wrote a key, and a group does not record that.
        bool needsAuthor = !IsRead && context.Session.Broker.UsesNoLoop;
        return call.RequestId.IsNone && !needsAuthor
            && !call.Spec.Has(NeedsStoredRow) && !call.Spec.Has(CommandTraits.ReadsAccessTime)
            && map.PolicyAt(context.Databases.StorageIdOf(call.Keyspace)) switch
            {
                KeyspacePolicy.ActiveActive => !call.HasLocalLevel, // a consistency level such as LOCAL_QUORUM
                KeyspacePolicy policy => policy == KeyspacePolicy.Lww, // last write wins
            };
    }

    /// <summary>
    /// Ends the plan so that the command is sent by itself. It first waits for the plan's own requests, because nothing
    /// could handle their replies afterward.
    /// </summary>
    private void RunAlone(PlanContext context)
    {
        RunsAlone = true;
        if (context.Outstanding == 0)
            context.Finish();
    }
}
