using Torc.Core.Replication;
using Torc.Node.Cluster.Messages;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Transactions.Execution;
using Torc.Storage;

namespace Torc.Node.Clients.Transactions;

/// <summary>
/// Implements TOUCH inside a transaction or script. Commands there run on a private copy of the row, but the idle time
/// is kept in the stored record, so it is reset there directly. Doing so is harmless to repeat, and does not wait for
/// the commit.
/// </summary>
internal static class TransactionTouch
{
    /// <summary>Resets the key's idle time. The caller must have the shard's lock.</summary>
    public static void Apply(ShardForExecution shard, TransactionRow row, Request touch)
    {
        if (!row.IsHeld)
            return; // the row is not loaded yet, and the transaction will run again when it is
        if (!shard.IsReplicaOf(touch.Partition))
        {
            Forward(shard, row, touch);
            return;
        }
        var key = new RecordKey(row.StorageKeyspace, touch.Partition, touch.KeyHash, touch.Key);
        if (shard.Store.Find(key, null, out RecordView record, out _) == FindOutcome.Found)
            shard.Store.RecordAccess(record.Location, shard.Accesses.NowSeconds);
    }

    /// <summary>Sends the command to the shard that answers this node's reads, and ignores the reply.</summary>
    private static void Forward(ShardForExecution shard, TransactionRow row, Request touch)
    {
        bool isHere = shard.IsInSyncOnNode(touch.Partition);
        int node = Router.Coordinator(shard.View, CommandKind.Read, touch.Partition, isHere, isLocal: false);
        if (node < 0)
            return;
        var copy = new Request { Kind = CommandKind.Read, Keyspace = row.StorageKeyspace, ReadLevel = ConsistencyLevel.One };
        copy.Arguments.CopyFrom(touch.Arguments);
        copy.RouteByKey(touch.KeyIndex, shard.View.Map!);
        ForwardMessage.Write(shard.Outbox.Immediate((ushort)node), HintMessage.NoReplyWanted, copy);
        copy.Arguments.Dispose();
    }
}
