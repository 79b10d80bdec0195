using Torc.Core.Cells;
using Torc.Node.Indexes;
using Torc.Node.Rosters;
using Torc.Storage;

namespace Torc.Node.Copies;

/// <summary>What is made from a shard's rows, and changes with them in one step. <see cref="ShardIndexes"/> says what each call means.</summary>
internal sealed record RowFollowers(ShardIndexes Indexes, ShardRosters Rosters)
{
    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        Indexes.OnStored(key, row, hasSameContent);
        Rosters.OnStored(key, row);
    }

    public void OnForgotten(in RecordKey key) => OnStored(key, RowView.Absent, hasSameContent: false);

    public void OnEmptied(byte keyspace, ushort partition)
    {
        Indexes.OnEmptied(keyspace, partition);
        Rosters.Reset(keyspace, partition);
    }

    public void OnReadable(byte keyspace, ushort partition)
    {
        Indexes.OnReadable(keyspace, partition);
        Rosters.Reset(keyspace, partition);
    }

    public void OnDamaged(ushort partition)
    {
        Indexes.OnDamaged(partition);
        Rosters.OnDamaged(partition);
    }

    public void OnComplete(ushort partition)
    {
        Indexes.OnComplete(partition);
        Rosters.OnComplete(partition);
    }

    public void OnTick()
    {
        Indexes.OnTick();
        Rosters.OnTick();
    }
}
