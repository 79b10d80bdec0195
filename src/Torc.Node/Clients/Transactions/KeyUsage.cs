using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Eviction;
using Torc.Node.Replication.Notifications;
using Torc.Node.Replication.Transactions.Execution;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Gives a plain command that runs as a transaction, such as MGET or a pipelined GET, the side effects that it has
/// outside one: hit and miss counts, the keymiss notification, the key's access time and hot-key samples.
/// </summary>
/// <remarks>
/// Counts and notifications wait for the commit, because the command may run several times. Access times and samples
/// are only estimates, so repeating them is harmless.
/// </remarks>
internal sealed class KeyUsage
{
    private static readonly byte KeyMiss = KeyEvents.Find("keymiss");

    private int _hits, _misses;

    /// <summary>Forgets the previous run.</summary>
    public KeyUsage Begin()
    {
        _hits = _misses = 0;
        return this;
    }

    /// <summary>Records a command that has just run on a row.</summary>
    public void Record(TransactionExecutor executor, TransactionRow row, Request request, int replyBytes)
    {
        bool isRead = request.Kind == CommandKind.Read;
        // As outside a transaction, the internal reads of a command such as SUNION are not counted.
        bool? wasFound = isRead && request.Spec.Has(CommandFlags.Internal) ? null : row.WasFound;
        _hits += wasFound == true ? 1 : 0;
        _misses += wasFound == false ? 1 : 0;
        if (isRead && wasFound == false)
            executor.Notify(KeyMiss, request.Keyspace, request.Key);
        // A transaction has a workspace (its working copies of rows) only while it runs on a shard's thread.
        if (executor.Transaction.Workspace is not { } workspace || executor.WillBeRepeated)
            return;
        if (workspace.Shard.Sampler.IsDue())
            workspace.Shard.Sampler.Count(row.StorageKeyspace, request, replyBytes);
        if (!isRead || !KeyAccessTracker.IsAccess(request))
            return;
        // Update the key's access time. The commit does that on all replicas if every node's version supports it.
        // Otherwise it is updated here, on the local replica only.
        if (!workspace.IsOnlyReplica && workspace.Shard.View.Map!.Level >= ClusterLevel.BatchKeyAccesses)
            row.IsAccessed = true;
        else if (workspace.Shard.IsReplicaOf(request.Partition))
            TransactionTouch.Apply(workspace.Shard, row, request);
    }

    /// <summary>Adds the committed run to the node's statistics.</summary>
    public void Report(TorcNode node) => node.TransactionKeyStats.AddLookups(_hits, _misses);
}
