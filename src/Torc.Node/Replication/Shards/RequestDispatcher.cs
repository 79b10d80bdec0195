using Torc.Core.Maps;
using Torc.Node.Replication.Chunks;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Paxos.OneRound;
using Torc.Node.Replication.Queues;
using Torc.Node.Replication.Quorum;
using Torc.Node.Replication.Routing;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Transactions.Holds;
using Torc.Node.Replication.Transactions.LegacyCommits;

namespace Torc.Node.Replication.Shards;

/// <summary>
/// Starts the right operation for a request that <see cref="RequestRouting"/> has assigned to this node:
/// <see cref="ReadOperation"/> for a read, <see cref="WriteOperation"/> for a plain write,
/// <see cref="Paxos.ReadModifyWriteOperation"/> or <see cref="LocalUpdateOperation"/> for an
/// update, and <see cref="HoldOperation"/> for a hold (a transaction's lock at the coordinator).
/// </summary>
/// <remarks>
/// A request that needs neither a peer nor the disk is answered without an operation. That shortcut is taken only while
/// the per-key queues of running operations (KeyGate) are empty, so that the request cannot overtake an earlier one. A
/// request that cannot start yet waits in <see cref="KeyQueues"/>.
/// </remarks>
internal sealed class RequestDispatcher(Shard shard)
{
    /// <summary>Runs a request with this node as its coordinator.</summary>
    public void Run(Request request)
    {
        if (shard.DivertedWrites.TryTake(request)) // a write that a change feed covers runs as a transaction
            return;
        if (shard.View.Map!.HasFences // a fence delays requests while a database changes its conflict policy
            && (TryJoinWaitingWrites(request) || KeyspaceFence.TryDelay(shard.For.Queues, request)))
            return;
        request.ApplyPolicy(shard.View.Map!);
        if (SiblingRules.Refuses(request)) // a database that keeps concurrent values allows only certain writes
        {
            shard.Replies.Error(request, SiblingRules.OtherWriteError, refused: false);
            return;
        }
        bool isForHeldKey = IsForHeldKey(request);
        // Wait for transactions that are using the key, in the older commit protocol or the current one.
        if (!shard.LegacyBatches.IsEmpty && !request.IsPartitionRequest && !isForHeldKey
            && request.Kind != CommandKind.Chunk && shard.LegacyBatches.TryDefer(request))
            return;
        if (!shard.Commits.IsIdle && !isForHeldKey && shard.Commits.TryDefer(request))
            return;
        switch (request.Kind)
        {
            case CommandKind.Read:
                if (!shard.KeyGate.IsEmpty || !ReadOperation.TryAnswer(shard.For.Quorum, request))
                    Begin(shard.Pool.TakeRead(), request);
                break;
            case CommandKind.PartitionFlush when TryRefuseFlush(request):
                break;
            case CommandKind.PartitionFlush:
                if (!shard.KeyGate.IsEmpty || !MutationOperation.TryApply(shard.For.Quorum, request))
                    Begin(shard.Pool.TakeWrite(), request);
                break;
            case CommandKind.Lock when ReferenceEquals(request.Spec.Name, HoldCommands.WaitUntilLogged):
                shard.Outbox.RequireDurable(shard.Store.AppendedOffset);
                shard.Replies.Send(request, "+OK\r\n"u8, refused: false);
                break;
            case CommandKind.Lock:
                RunLock(request);
                break;
            case CommandKind.ReadModifyWrite when CommitKeyCommand.Is(request.Spec)
                && HoldOperation.TryCommit(shard.For.Holds, request):
                break;
            case CommandKind.ReadModifyWrite when CommitBatchCommand.Is(request.Spec):
                CommitBatchOperation.Run(shard.For.LegacyCommits, request);
                break;
            case CommandKind.Write or CommandKind.ReadModifyWrite:
                RunWrite(request);
                break;
            case CommandKind.PartitionScan:
                var scan = new ScanOperation(shard.For.Quorum, request);
                int timeoutMs = shard.Options.TimeoutMsFor(request.IsClientRead, shard.Options.OperationTimeoutMs);
                shard.Operations.Add(scan, shard.Deadline(timeoutMs));
                scan.Begin();
                break;
            case CommandKind.Chunk when PieceCommand.Is(request):
                shard.Cursors.Run(request);
                break;
            case CommandKind.Chunk:
                ChunkRequest.Begin(shard.For.Chunks, request);
                break;
            case CommandKind.Tick when ReferenceEquals(request.Spec.Name, InternalCommands.Yield):
                shard.Replies.Send(request, "+OK\r\n"u8, refused: false, isReady: true);
                break;
            case CommandKind.Tick: // an internal sleep, which a later timer tick answers
                shard.Operations.Add(new TickOperation(shard, request), shard.Deadline(shard.Options.OperationTimeoutMs));
                break;
            case CommandKind.PartitionCount:
                PartitionCount.Write(shard.For.Rows, request, shard.Replies.Begin(request));
                shard.Replies.End(request);
                break;
            default:
                throw new InvariantException($"a request of kind {request.Kind} reached a shard");
        }
    }

    private void RunWrite(Request request)
    {
        if (!request.SenderVersion.IsNone && !ForwardedSets.MayRun(shard.For.Routing, request))
        {
            shard.Replies.Error(request, ForwardedSets.OutdatedError, refused: true);
            return;
        }
        var facts = WriteFacts.Of(
            shard.View.Map!, request, shard.OneRound.MayProposeForwarded(request), isCoordinator: true);
        switch (WriteRoutes.Choose(facts))
        {
            case WriteRoute.OneRound:
                shard.OneRound.Begin(request, read: null);
                break;
            case var _ when request.Purpose == ForwardPurpose.Offer:
                shard.Replies.Error(request, OneRoundCommands.OfferDeclined, refused: true);
                break;
            case WriteRoute.TwoRounds:
                RunReadModifyWrite(request);
                break;
            case WriteRoute.OnlyReplica
                when shard.KeyGate.IsEmpty && MutationOperation.TryApply(shard.For.Quorum, request):
                break;
            default: // also for a key's only replica, if the write has to wait for the disk or the key
                Begin(facts.IsUpdate ? shard.Pool.TakeLocalUpdate() : shard.Pool.TakeWrite(), request);
                break;
        }
    }

    /// <summary>
    /// Runs a request through Paxos. A read needs this when it must finish a write that reached only some replicas.
    /// </summary>
    public void RunReadModifyWrite(Request request) => Begin(shard.Pool.TakeReadModifyWrite(), request);

    /// <summary>
    /// Queues the request behind earlier commands on its key that are waiting for a transaction, if there are any.
    /// Otherwise it would enter the fence's queue before them, and overtake them when the fence is lifted.
    /// </summary>
    private bool TryJoinWaitingWrites(Request request) =>
        request.Kind is CommandKind.Read or CommandKind.Write or CommandKind.ReadModifyWrite
        && shard.Commits.WriteClaims.HasWaiting(request.DbKeyHash) && !IsForHeldKey(request)
        && shard.Commits.WriteClaims.TryDefer(request);

    /// <summary>
    /// Rejects the flush of a database that has a change feed. The client's node checks this too, but may not have
    /// known of a new feed.
    /// </summary>
    private bool TryRefuseFlush(Request request)
    {
        ClusterMap map = shard.View.Map!;
        byte database = map.StorageIds.DatabaseOf(FlushWatermarks.KeyspaceOf(request.Key));
        if (map.Feeds.FindRefusalReason(database, "be flushed") is not { } obstacle)
            return false;
        shard.Replies.Error(request, $"TIMEOUT the flush may have emptied some partitions: {obstacle}", refused: false);
        return true;
    }

    private bool IsForHeldKey(Request request) => HoldCommands.IsForHeldKey(request.Spec)
        || CommitBatchCommand.Is(request.Spec) || HoldOperation.IsLockedFor(shard.For.Holds, request);

    private void RunLock(Request request)
    {
        if (HoldCommands.IsRelease(request.Spec))
            HoldOperation.Release(shard.For.Holds, request);
        else if (HoldCommands.IsExtend(request.Spec))
            HoldOperation.Extend(shard.For.Holds, request);
        else if (RemoteRunCommand.Is(request.Spec)) // runs a transaction's commands on a large value that it holds here
            HoldOperation.RunRemote(shard.For.Holds, request);
        else if (request.Policy == KeyspacePolicy.Siblings)
            shard.Replies.Error(request, SiblingRules.OtherWriteError, refused: false);
        else if (HoldCommands.IsNoWait(request) && shard.KeyGate.IsWantedByTransactions(request.DbKeyHash))
            shard.Replies.Error(request, ErrorKinds.KeyLocked, refused: false);
        else
            Begin(shard.Pool.TakeHold(), request);
    }

    private void Begin(KeyOperation operation, Request request)
    {
        operation.Begin(request);
        shard.Pool.Return(operation);
    }
}
