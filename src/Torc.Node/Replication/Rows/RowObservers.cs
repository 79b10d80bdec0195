using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Passes each event of a shard on to every <see cref="IRowObserver"/>. <see cref="LocalRows"/> calls it in the same
/// step that stores a row.
/// </summary>
internal sealed class RowObservers(IRowObserver[] all)
{
    /// <summary>
    /// Returns the observer of the given type. Each group of commands, such as search, may create one per shard.
    /// </summary>
    public T Get<T>()
        where T : class, IRowObserver
    {
        foreach (IRowObserver observer in all)
        {
            if (observer is T found)
                return found;
        }
        throw new InvariantException($"no command family has a {typeof(T).Name}");
    }

    public bool Observes(byte keyspace)
    {
        foreach (IRowObserver observer in all)
        {
            if (observer.Observes(keyspace))
                return true;
        }
        return false;
    }

    /// <summary>
    /// Whether some observer would ignore a write of the key with this timestamp, as a search index with
    /// SKIPINITIALSCAN does for writes that predate it. An update that would otherwise reuse the timestamp of the row's
    /// previous write must then take a fresh one.
    /// </summary>
    public bool Ignores(in RecordKey key, long stampedMs)
    {
        foreach (IRowObserver observer in all)
        {
            if (observer.Ignores(key, stampedMs))
                return true;
        }
        return false;
    }

    public void OnStored(in RecordKey key, in RowView row, bool hasSameContent)
    {
        foreach (IRowObserver observer in all)
            observer.OnStored(key, row, hasSameContent);
    }

    public void OnRemoved(in RecordKey key) => OnStored(key, RowView.Absent, hasSameContent: false);

    /// <summary>Reports that the partition was flushed, or has moved to another node.</summary>
    public void OnEmptied(byte keyspace, ushort partition)
    {
        foreach (IRowObserver observer in all)
            observer.OnEmptied(keyspace, partition);
    }

    /// <summary>Reports that a record that could not be read earlier is readable again.</summary>
    public void OnReadable(byte keyspace, ushort partition)
    {
        foreach (IRowObserver observer in all)
            observer.OnReadable(keyspace, partition);
    }

    public void OnDamaged(ushort partition)
    {
        foreach (IRowObserver observer in all)
            observer.OnDamaged(partition);
    }

    public void OnCaughtUp(ushort partition)
    {
        foreach (IRowObserver observer in all)
            observer.OnCaughtUp(partition);
    }

    public void OnTick()
    {
        foreach (IRowObserver observer in all)
            observer.OnTick();
    }

    public void OnMap(ClusterMap map)
    {
        foreach (IRowObserver observer in all)
            observer.OnMap(map);
    }

    public void Prefetch(in RecordKey key)
    {
        foreach (IRowObserver observer in all)
            observer.Prefetch(key);
    }

    public void FinishPrefetch()
    {
        foreach (IRowObserver observer in all)
            observer.FinishPrefetch();
    }
}
