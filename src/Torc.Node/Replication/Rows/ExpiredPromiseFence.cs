// Keeps an update's row from spreading to a replica that has promised a newer version, after that promise has expired
// or was lost in a restart (ExpiredPromises).
//
// The command that obtained the promise may have left its own row on a replica that is now unreachable. That row was
// built without the older update, and wins the merge when it returns. If repair could copy the older row to a quorum in
// the meantime, a read would return a value that is then undone. With the fence, every replica that has an update's row
// could have accepted it in Paxos, so a row on which a quorum agrees is committed, and reads need no further check.
//
// One bound covers many keys, so most rejected rows are harmless. The replica therefore repairs them with a read
// (PromisedRows), which stores the row if a quorum of the other replicas has it, and otherwise rewrites it with a new
// version.

using Torc.Core.Maps;
using Torc.Core.Replication;
using Torc.Core.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

internal sealed class ExpiredPromiseFence(ShardForRows shard)
{
    /// <summary>
    /// Returns whether a row that comes from a peer, a hint or a repair must not be stored. If so, this also schedules
    /// a repair of the partition.
    /// </summary>
    /// <param name="key">The row's key.</param>
    /// <param name="row">The incoming row.</param>
    /// <param name="finished">The disk read of the local row, if the caller has waited for one.</param>
    /// <param name="bound">If the row is rejected, the version that a rewrite must reach.</param>
    public bool Rejects(in RecordKey key, in RowView row, ColdRead? finished, out Version bound)
    {
        bound = Version.None;
        if (!MayBeUpdate(row) || !IsBelowBound(key, row.MaxVersion, out bound))
            return false;
        // A row that changes nothing is harmless. If the local row is on disk, the caller reads it and asks again.
        bool isNewer = shard.Rows.Read(key, finished, shard.Outbox, out RowView current, out _) switch
        {
            FindOutcome.Found => row.MaxVersion > current.MaxVersion,
            FindOutcome.NotFound => row.MaxVersion > current.MaxVersion
                && row.MaxVersion.Stamp > shard.GcWatermarks.InEffect(key.Partition),
            _ => false,
        };
        if (isNewer)
            shard.OnWriteDropped(key.Partition);
        return isNewer;
    }

    /// <summary>Returns whether an update of this version is older than a promise that may have expired.</summary>
    public bool IsBelowBound(in RecordKey key, Version version, out Version bound)
    {
        // The bound lies just above an expired promise, whose own write is not too old.
        bound = shard.Promises.ExpiredBound(key);
        if (version.Next >= bound)
            return false;
        // A current promise is above the key's expired ones, and LocalRows enforces it.
        bound = shard.Promises.MinUpdateVersion(key);
        return bound != shard.Promises.Of(key) && Applies(key);
    }

    /// <summary>
    /// An update records request IDs, but a tombstone may have lost them when it was rewritten or its value expired.
    /// Plain writes are not ordered with updates while nodes fail, and counter totals merge in any order.
    /// </summary>
    private static bool MayBeUpdate(in RowView row) =>
        (row.HasRequestIds || LocalRows.IsTombstone(row)) && !row.HasCounterTotals;

    /// <summary>
    /// The other conflict policies have rules of their own, and a replica that is catching up has to copy rows of any
    /// age.
    /// </summary>
    private bool Applies(in RecordKey key)
    {
        ClusterMap map = shard.View.Map!;
        return map.Level >= ClusterLevel.ExpiredPromiseFences && key.Keyspace < KeyspaceSettings.DataKeyspacesMax
            && map.PolicyAt(key.Keyspace) == KeyspacePolicy.Lww
            && shard.IsReplicaOf(key.Partition) && shard.IsInSync(key.Partition) && !shard.IsBehind(key.Partition)
            && !YieldsToSplit(map, key);
    }

    /// <summary>
    /// Whether this side of a split has to store old rows as they are. That is so if the other side can acknowledge
    /// writes, which a rewrite would replace, and in a data center that is cut off, which must keep serving local
    /// reads.
    /// </summary>
    private bool YieldsToSplit(ClusterMap map, in RecordKey key)
    {
        ushort[] replicas = map.ReplicasOf(key.Partition).ToArray();
        int down = replicas.Count(IsDown);
        if (down == 0)
            return false;
        if (map.DataCenterCount > 1
            && replicas.GroupBy(map.DataCenterOf).Any(site => 2 * site.Count(IsDown) >= site.Count()))
            return true;
        if (2 * down >= replicas.Length)
            return false; // a minority cannot rewrite a row
        KeyspaceSettings? database = map.KeyspaceOf(map.StorageIds.DatabaseOf(key.Keyspace));
        int required = Levels.Required(database?.Write ?? ConsistencyLevel.Quorum, replicas.Length);
        bool countsHints = database is { MayHaveSloppyWrites: true };
        return (countsHints ? map.Nodes.Count(node => IsDown(node.Id)) : down) >= required;
    }

    private bool IsDown(ushort node) => !shard.View.IsUp(node);
}
