using Torc.Core.Maps;
using Torc.Core.Rows;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// The contents of a cluster, read from the node logs in a backup. It owns those logs and is not thread-safe.
/// </summary>
/// <param name="map">The cluster map at the time of the backup.</param>
/// <param name="logs">The shard logs, any of which may be damaged or missing.</param>
public sealed class SavedCluster(ClusterMap map, IReadOnlyList<SavedLog> logs) : IDisposable
{
    private const int LostKeysKeptMax = 16;

    private readonly List<(byte Keyspace, byte[] Key)> _lostKeys = [];
    private (int Number, SavedPartition Rows)? _last;
    private ILookup<ushort, UnappliedWrite>? _unapplied;

    public ClusterMap Map => map;

    /// <summary>
    /// A paged (disk-backed) value up to this length is returned in one piece. A longer value is read on demand.
    /// </summary>
    public int InMemoryBytesMax { get; set; } = 4 << 20;

    public IReadOnlyList<SavedLog> Logs => logs;

    /// <summary>
    /// The number of keys read so far whose newest value needs chunks that no log has. Such a key gets an earlier
    /// value, or none.
    /// </summary>
    public long LostValues { get; private set; }

    /// <summary>The first few keys that <see cref="LostValues"/> counts.</summary>
    public IReadOnlyList<(byte Keyspace, byte[] Key)> LostKeys => _lostKeys;

    /// <summary>
    /// Adds up the key counts of each partition's fullest replica. It reads no rows, so expired and flushed keys may be
    /// included.
    /// </summary>
    public long EstimateKeys(byte keyspace) =>
        Enumerable.Range(0, map.PartitionCount).Sum(partition => logs
            .Select(log => log.Counts(map.StorageIds.StorageIdOf(keyspace), (ushort)partition).Live)
            .DefaultIfEmpty().Max());

    /// <summary>
    /// Returns each key of one partition and database once. Expired keys are included; see <see cref="HasExpired"/>.
    /// </summary>
    /// <param name="keyspace">The database number as clients see it, which SWAPDB may have remapped.</param>
    /// <param name="partition">A partition number in <see cref="Map"/>.</param>
    public IEnumerable<SavedValue> Values(byte keyspace, int partition)
    {
        _unapplied ??= SavedCommits.WritesByPartition(map, logs);
        if (_last?.Number != partition)
            _last = (partition, new SavedPartition(
                map, logs, (ushort)partition, _unapplied[(ushort)partition], OnLost));
        return _last.Value.Rows.Values(map.StorageIds.StorageIdOf(keyspace), InMemoryBytesMax);
    }

    /// <summary>Returns whether the key, or every one of its hash fields, has expired by the given time.</summary>
    public static bool HasExpired(SavedValue value, long wallMs) =>
        value.Head.EarliestExpiryMs(value.Bytes) <= wallMs
            && ((value.Head.ExpiryMs != 0 && value.Head.ExpiryMs <= wallMs)
            || !ElementReader.HasLiveField(value.Bytes, wallMs));

    public void Dispose()
    {
        foreach (SavedLog log in logs)
            log.Dispose();
    }

    private void OnLost(byte storageKeyspace, byte[] key)
    {
        if (LostValues++ < LostKeysKeptMax)
            _lostKeys.Add((map.StorageIds.DatabaseOf(storageKeyspace), key));
    }
}
