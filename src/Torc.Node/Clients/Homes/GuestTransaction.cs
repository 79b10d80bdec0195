using Torc.Node.Clients.Transactions;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Node.Replication.Transactions.Homes;

namespace Torc.Node.Clients.Homes;

/// <summary>
/// Runs a guest transaction, which another node has sent here, in a workspace (a shard's working copies of the rows
/// that transactions use). The sending node replies to the client, and publishes the transaction's pub/sub messages.
/// </summary>
internal sealed class GuestTransaction(Transaction transaction) : IGuestTransaction
{
    /// <summary>Whether the transaction is a blocking command, such as BLPOP, that found no data.</summary>
    public bool MustBlock => transaction.StopsPipeline;

    public void DeclareKeys(Workspace workspace) => transaction.DeclareKeys(workspace);

    public bool TryRun(Workspace workspace, ByteWriter results)
    {
        transaction.Context.Session.Now = workspace.Shard.Now;
        if (!transaction.TryRunIn(workspace))
            return false;
        CallResult.Write(results, transaction.Context.Reply.Written, transaction.Messages);
        return true;
    }

    public void OnCommitted(Outbox outbox)
    {
        outbox.KeyEvents.Write(transaction.PendingEvents); // keyspace notifications
        transaction.Body.Usage?.Report(transaction.Context.Session.Node); // hit and miss counts
    }
}
