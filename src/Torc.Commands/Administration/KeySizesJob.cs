using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Node.Clients.ScatterGather;
using Torc.Node.Replication.Chunks;

namespace Torc.Commands.Administration;

/// <summary>
/// One shard's part of a <see cref="KeySizesQuery"/>, which computes INFO keysizes. It visits the rows of all databases
/// in steps, and between steps either yields or waits for a disk read.
/// </summary>
internal sealed class KeySizesJob : ShardJob
{
    private readonly KeySizes _sizes = new();

    public override IEnumerable<PendingIoWait> Compute(ByteWriter partial)
    {
        foreach (ushort partition in Partitions)
        {
            for (Keyspace = 0; Keyspace < KeyspaceSettings.UserKeyspacesMax; Keyspace++)
            {
                if (Shard.Store.Counts(Keyspace, partition).Live == 0)
                    continue;
                var walk = new RowWalk(Shard, Keyspace, partition, static _ => true, Visit);
                while (!walk.IsFinished)
                    yield return walk.Step(CompletedRead) ?? PendingIoWait.Yield;
                if (walk.FoundDamage)
                    FailForDamage();
            }
        }
        _sizes.Write(partial);
    }

    /// <summary>
    /// Lists no keys. Key listings serve to compare and repair replicas, but this query reads only one replica.
    /// </summary>
    public override IEnumerable<PendingIoWait> List(KeyListing keys) => [];

    private void Visit(ReadOnlySpan<byte> key, in RowView row)
    {
        if (row.IsLive(WallMs))
            _sizes.Add(Keyspace, row, WallMs);
    }
}
