using Torc.Core.Maps;
using Torc.Core.Rows;
using Torc.Storage;

namespace Torc.Node.Replication.Rows;

/// <summary>
/// Data that is derived from a shard's rows, such as an index. The shard reports every change in the same step that
/// makes it, so the derived data never lags behind an acknowledged write. All calls are made under the shard's lock.
/// <see cref="LocalRows"/> makes the calls for rows, through <see cref="RowObservers"/>.
/// </summary>
internal interface IRowObserver
{
    /// <summary>If this is false, the shard may skip the calls that concern single keys of the database.</summary>
    bool Observes(byte keyspace);

    /// <summary>A row was stored or deleted.</summary>
    /// <param name="key">The row's key.</param>
    /// <param name="row">The new row. For a large row, only the metadata is present.</param>
    /// <param name="hasSameContent">Only the expiry time has changed.</param>
    void OnStored(in RecordKey key, in RowView row, bool hasSameContent);

    /// <summary>The partition was flushed, or has moved to another node.</summary>
    void OnEmptied(byte keyspace, ushort partition);

    /// <summary>A record that could not be read earlier is readable again.</summary>
    void OnReadable(byte keyspace, ushort partition);

    /// <summary>A record is corrupt, and its key may be unknown.</summary>
    void OnDamaged(ushort partition);

    /// <summary>This replica of the partition has caught up.</summary>
    void OnCaughtUp(ushort partition);

    void OnTick();

    /// <summary>The shard has adopted a new cluster map.</summary>
    void OnMap(ClusterMap map)
    {
    }

    /// <summary>
    /// Returns true if the observer would ignore a write of this key with this timestamp. For example, a search index
    /// with SKIPINITIALSCAN ignores writes that predate it. An update that would otherwise reuse the timestamp of the
    /// row's previous write must then take a fresh one.
    /// </summary>
    bool Ignores(in RecordKey key, long stampedMs) => false;

    /// <summary>The key is about to be written: a chance to prefetch memory.</summary>
    void Prefetch(in RecordKey key)
    {
    }

    /// <summary>Ends a batch of <see cref="Prefetch"/> calls.</summary>
    void FinishPrefetch()
    {
    }
}
