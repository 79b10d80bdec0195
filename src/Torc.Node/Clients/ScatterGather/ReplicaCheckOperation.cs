using Torc.Core.Maps;
using Torc.Core.Repair;
using Torc.Node.Clients.Sessions;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Repair;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Protocols.Resp;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// Runs a <see cref="ReplicaCheck"/> on the replica. <see cref="TaskDispatcher"/> starts it after the write batches
/// that had locks here are resolved, so the rows include every transaction that this replica has voted for.
/// </summary>
internal sealed class ReplicaCheckOperation(Shard shard, Request request, ReplicaCheck check)
    : Operation(shard.For.Core), IResumable
{
    /// <summary>The number of pulls that a shard runs at a time. WAIT repeats a check that is refused.</summary>
    private const int PullsMax = 128;

    private const string NotInSyncError = "UNAVAILABLE this node has no replica of the partition that is in sync";

    private ExchangeOperation? _pull;
    private long? _awaitedOffset; // set once the rows are here, and only the sync is missing
    private ulong _digest;

    private RowRange Range => check.Range;

    private bool IsInSync =>
        shard.OwnsPartition(Range.Partition) && shard.IsReplicaOf(Range.Partition) && shard.IsInSync(Range.Partition);

    public static void Begin(Shard shard, TaskDispatcher dispatcher, Request request, in TaskRequest task)
    {
        if (!ReplicaCheck.TryRead(task, out ReplicaCheck check))
        {
            shard.Replies.Error(request, TaskCommand.MalformedError, refused: false);
            return;
        }
        var operation = new ReplicaCheckOperation(shard, request, check);
        shard.Operations.Add(operation, shard.Deadline(task.MsLeft));
        if (!operation.IsInSync)
            operation.Fail(NotInSyncError);
        else if (check.Source is { } source)
            operation.Pull(dispatcher, source);
        else
            operation.Resume(null);
    }

    public void Resume(ColdRead? finished)
    {
        if (!IsRegistered)
            return;
        if (Range.Keyspace is not { } keyspace)
        {
            OnRowsReady(DigestOfTrees());
            return;
        }
        var scan = new RangeScan(shard.For.Rows);
        ScanOutcome outcome = scan.Run(
            keyspace, Range.Partition, Range.KeyHash, unchecked(Range.KeyHash + 1), shard.Options.ExchangeRowsPerRange,
            finished, out ColdRead? cold);
        if (outcome == ScanOutcome.Cold)
            shard.Park(this, cold);
        else if (scan.FoundDamage)
            Fail("DAMAGED this replica cannot read the key");
        else
            OnRowsReady(StableHash.Hash64(scan.Entries) | 1);
    }

    public override void OnTick()
    {
        if (shard.Store.DurableOffset >= _awaitedOffset)
            Reply(isDurable: true);
    }

    public override void OnMapChanged(ClusterMap previous, ClusterMap map)
    {
        if (previous.EpochOf(Range.Partition) != map.EpochOf(Range.Partition))
            Fail(NotInSyncError);
    }

    public override void OnTimeout() => Fail("TIMEOUT the replica has not stored the rows in time");

    public override void OnPeerDown(ushort node)
    {
    }

    /// <summary>Combines the partition's Merkle roots. Returns 0 while a tree is being built.</summary>
    private ulong DigestOfTrees()
    {
        ulong digest = 0;
        for (int index = 0; index < RowTrees.KeyspaceCount; index++)
        {
            if (!shard.Trees.TryGetTree(RowTrees.KeyspaceAt(index), Range.Partition, out MerkleTree? tree))
                return 0;
            digest = StableHash.Combine(digest, tree?.Root ?? 0);
        }
        return digest | 1;
    }

    private void Pull(TaskDispatcher dispatcher, ushort source)
    {
        if (dispatcher.Pulls >= PullsMax)
        {
            Fail("BUSY this replica is pulling rows for too many clients");
            return;
        }
        dispatcher.Pulls++;
        int replicas = shard.View.Map!.ReplicasOf(Range.Partition).Length;
        _pull = new ExchangeOperation(shard.For.Repair, Range.Partition, [source], replicas, ExchangePurpose.Wait)
        {
            OnlyKey = Range.Keyspace is { } keyspace ? (keyspace, Range.KeyHash) : null,
            OnEnded = pull =>
            {
                dispatcher.Pulls--;
                OnPulled(pull);
            },
        };
        shard.Operations.Add(_pull, shard.Deadline(shard.Options.ExchangeTimeoutMs));
        _pull.Begin();
    }

    private void OnPulled(ExchangeOperation pull)
    {
        if (!IsRegistered)
            return;
        if (pull.ComparedEverything && pull.HasPulledFromInSyncPeer)
            OnRowsReady(digest: 0);
        else
            Fail("UNAVAILABLE the rows could not be pulled from the other replica");
    }

    private void OnRowsReady(ulong digest)
    {
        _digest = digest;
        shard.Outbox.RequireDurable(shard.Store.AppendedOffset);
        if (!IsInSync)
        {
            Fail(NotInSyncError);
        }
        else if (check.NeedsSync && shard.IsPersistent && !shard.WaitsForSync)
        {
            _awaitedOffset = shard.Store.RequestSync();
            OnTick();
        }
        else
        {
            Reply(isDurable: !check.NeedsSync || shard.IsPersistent);
        }
    }

    private void Reply(bool isDurable)
    {
        ByteWriter reply = shard.Replies.Begin(request);
        reply.ArrayHeader(2);
        reply.BulkInteger(isDurable ? 1 : 0);
        reply.BulkInteger((long)(_digest & long.MaxValue));
        shard.Replies.End(request);
        Unregister();
    }

    private void Fail(string error)
    {
        shard.Replies.Error(request, error, refused: false);
        Unregister();
        if (_pull is { IsEnded: false })
            _pull.Abandon();
    }
}
