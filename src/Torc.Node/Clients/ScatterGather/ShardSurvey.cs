using Torc.Core.Maps;
using Torc.Node.Replication.Contracts;
using Torc.Node.Replication.Rows;
using Torc.Node.Replication.Shards;
using Torc.Storage;

namespace Torc.Node.Clients.ScatterGather;

/// <summary>
/// A shard's answer to a <see cref="PartitionSurvey"/>, which finds the empty partitions that a scan or FLUSHDB can
/// skip. It is taken from the store's counters. The task's argument is the number of shards that the sender assumes
/// this node to have.
/// </summary>
/// <remarks>
/// The payload is <c>(partition u16 | one bit for each occupied keyspace u16) …</c>, without the empty partitions. A
/// replica that is not in sync reports every keyspace as occupied, and so does one that is moving.
/// </remarks>
internal static class ShardSurvey
{
    private const int AllKeyspaces = (1 << KeyspaceSettings.UserKeyspacesMax) - 1;

    public static void Answer(Shard shard, Request request, in TaskRequest task)
    {
        bool isForFlush = task.Purpose == TaskPurpose.SurveyRecords;
        // Legacy batches are pending transactions of the older commit protocol, which may still add rows.
        bool isUncertain = task.KnownEpoch != shard.MapEpoch || shard.Store.HasDamage || !shard.LegacyBatches.IsEmpty
            || (isForFlush && MayRestoreRows(shard));
        shard.Outbox.RequireDurable(shard.Store.AppendedOffset); // the change that emptied a partition must be durable
        ByteWriter reply = shard.Replies.Begin(request);
        if (task.Argument != (ulong)shard.ShardCount)
            TaskReply.WriteMisdirected(reply, shard.ShardCount);
        else if (isUncertain)
            TaskReply.WriteRefused(reply, [], "UNAVAILABLE this shard cannot tell which partitions are empty");
        else
            WriteOccupied(shard, isForFlush, reply);
        shard.Replies.End(request);
    }

    /// <summary>
    /// Whether a row may reappear after all replicas have reported its partition as empty, and so survive the flush.
    /// That can happen if a hint (a write kept for a replica that was down) was delivered just after that replica
    /// answered, or if cache eviction has removed a row that is still on its way to another replica.
    /// </summary>
    private static bool MayRestoreRows(Shard shard) => shard.Store.Cache.Evicts
        || shard.Now.WallMs - shard.Hints.LastDeliveredMs < shard.Options.ForwardTimeoutMs;

    private static void WriteOccupied(Shard shard, bool isForFlush, ByteWriter reply)
    {
        ClusterMap map = shard.View.Map!;
        int used = RowTrees.UsedKeyspaces(shard.Store) & AllKeyspaces;
        using var payload = new ByteWriter();
        for (var partition = (ushort)shard.Index; partition < map.PartitionCount; partition += (ushort)shard.ShardCount)
        {
            bool isUncertain = map.IsMoving(partition) || (!shard.IsInSync(partition) && shard.IsMemberOf(partition))
                || (isForFlush && shard.Store.Counts(KeyspaceSettings.HintsId, partition).Records > 0);
            int occupied = isUncertain ? AllKeyspaces : 0;
            for (int left = used; left != 0; left &= left - 1)
            {
                int keyspace = int.TrailingZeroCount(left);
                PartitionCounts counts = shard.Store.Counts((byte)keyspace, partition);
                occupied |= (isForFlush ? counts.Records : counts.Live) > 0 ? 1 << keyspace : 0;
            }
            if (occupied == 0)
                continue;
            payload.WriteUInt16(partition);
            payload.WriteUInt16((ushort)occupied);
        }
        TaskReply.WriteDone(reply, default, payload.Written);
    }
}
