using Torc.Core.Maps;
using Torc.Node.Clients.Plans;
using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Contracts;
using Torc.Protocols.Resp;

namespace Torc.Node.Clients.Feeds;

/// <summary>
/// Runs a write of a key that a change feed covers as a <see cref="Transaction"/>, so that the write and its feed
/// entries commit together. The transaction first runs optimistically. If that fails, it holds (locks) its keys and
/// runs again, because the command must never run outside a transaction.
/// </summary>
internal sealed class CapturedCommandPlan : CommandPlan, ITransactionBody
{
    /// <summary>
    /// A command that is larger than a quarter of a log record may produce too many feed entries for one transaction.
    /// </summary>
    private const int RecordSizeDivisor = 4;

    private Transaction? _transaction;

    public KeyUsage Usage { get; } = new(); // hit counts and key accesses, reported after the commit

    public bool CanRunOnOtherNode => !_transaction!.Context.Call.Spec.Has(CommandFlags.Internal);

    /// <summary>Whether a command on one key needs this plan.</summary>
    public static bool IsNeededFor(Request call, ClusterMap map) => call.NeedsTransaction
        || (!map.Feeds.IsEmpty && call.Kind is CommandKind.Write or CommandKind.ReadModifyWrite
            && map.Feeds.Covers(
                map.StorageIds.StorageIdOf(call.Keyspace), call.Arguments[call.Spec.FirstKeyIn(call.Arguments)]));

    /// <summary>
    /// Whether a multi-step command (a plan) writes keys that a feed covers, and can run as one transaction. Otherwise
    /// each of its steps becomes a transaction when it reaches its shard.
    /// </summary>
    public static bool CoversPlan(CommandSpec spec, Request call, ClusterMap? map)
    {
        if (map is not { Feeds.IsEmpty: false } || spec is not { IsWrite: true, IsScript: false, MakePlan: not null }
            || spec.Has(CommandFlags.NoMulti | CommandFlags.Internal)
            || call.Arguments.BytesWithOverhead > call.Session!.Node.SingleRecordCommandBytes / RecordSizeDivisor
            || spec.Keys.CountIn(call.Arguments) > Transaction.KeysMax)
            return false;
        foreach (int position in spec.Keys.Of(call.Arguments))
        {
            if (map.Feeds.Covers(map.StorageIds.StorageIdOf(call.Keyspace), call.Arguments[position]))
                return true;
        }
        return false;
    }

    public override void Start(PlanContext context) => Prepare(context).Begin();

    internal override Transaction Prepare(PlanContext context) =>
        _transaction ??= new Transaction(context, this) { UsesCommandKeys = true };

    public override void OnReply(PlanContext context, int part, ReadOnlySpan<byte> reply) =>
        _transaction!.OnReply(part, reply);

    public override void OnClosed(PlanContext context) => _transaction?.Close();

    public TransactionOutcome Run(Transaction transaction)
    {
        transaction.Context.Reply.Clear();
        new TransactionExecutor(transaction, Usage.Begin()).Run(transaction.Context.Call, transaction.Context.Reply);
        return TransactionOutcome.Done;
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
}
