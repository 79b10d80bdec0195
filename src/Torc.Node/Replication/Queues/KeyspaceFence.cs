// The conflict policy of a database may change only while the database is empty. The cluster map therefore fences the
// database (stops new requests) while a scan of all replicas checks that it has no keys.
//
// Coordinators delay new requests for a fenced database until the fence is lifted, and then run them under the policy
// that is in effect. Requests that began earlier run to their end, so that no transaction is cut in half, and scans
// wait for them. A coordinator stores a write before it sends it to anyone else. So a scan of all replicas finds
// every key that was written under the old policy, including those with undelivered hints.
//
// RequestDispatcher checks the fence before it starts an operation.

using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Queues;

internal static class KeyspaceFence
{
    /// <summary>Queues the request if it must wait for the fence. Returns false if it may run now.</summary>
    public static bool TryDelay(ShardForQueues shard, Request request)
    {
        if (!shard.View.Map!.IsFenced(request.Keyspace) || !IsNewWork(shard, request))
            return false;
        shard.Queues.Add(request, WaitReason.Fence);
        return true;
    }

    /// <summary>Whether a request from before the fence may still write to the database.</summary>
    public static bool IsDraining(ShardForQueues shard, byte keyspace) =>
        shard.View.Map!.IsFenced(keyspace)
        && (shard.Operations.HasKeyOperationIn(keyspace) || shard.LegacyBatches.HasAnyIn(keyspace)
            || shard.Commits.Parts.HasLock(key => key.Entry.Keyspace == keyspace));

    /// <summary>
    /// Whether the request starts new work, as opposed to continuing work from before the fence. Reads are delayed like
    /// writes, so that the commands of a pipeline keep their order. A request with an owner is the node's own
    /// background work, and is never delayed.
    /// </summary>
    private static bool IsNewWork(ShardForQueues shard, Request request) => request.Owner is null && request.Kind switch
    {
        CommandKind.Read or CommandKind.Write => true,
        CommandKind.Lock => request.Spec.Name == HoldCommands.Hold, // acquires a new lock
        // A transaction's commit continues earlier work, unless it is a retry.
        CommandKind.ReadModifyWrite when CommitBatchCommand.Is(request.Spec) => request.MayBeApplied,
        // So does the write of a transaction that has already locked the key.
        CommandKind.ReadModifyWrite => !HoldOperation.IsLockedFor(shard.ForHolds, request),
        _ => false,
    };
}
