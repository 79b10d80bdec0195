using Torc.Core.Cells;
using Torc.Core.Maps;

namespace Torc.Commands.Restore.Reading;

/// <summary>
/// The contents of a cluster, read from the node logs in a backup. It owns those logs and is not thread-safe.
/// </summary>
/// <param name="map">Of that time.</param>
/// <param name="logs">Any of them may be damaged, or not there.</param>
public sealed class SavedCluster(ClusterMap map, IReadOnlyList<SavedLog> logs) : IDisposable
{
    private const int LostKeysKeptMax = 16;

    private readonly List<(byte Keyspace, byte[] Key)> _lostKeys = [];
    private (int Number, SavedPartition Rows)? _last;
    private ILookup<ushort, UnappliedWrite>? _unapplied;

    public ClusterMap Map => map;

    /// <summary>A paged value up to this length is returned in one piece, and a longer one as its trees.</summary>
    public int FlatBytesMax { get; set; } = 4 << 20;

    public IReadOnlyList<SavedLog> Logs => logs;

    /// <summary>Keys that were read so far whose newest value lies in parts that no log has. They have an earlier value, or none.</summary>
    public long LostValues { get; private set; }

    /// <summary>The first of them.</summary>
    public IReadOnlyList<(byte Keyspace, byte[] Key)> LostKeys => _lostKeys;

    /// <summary>What the fullest copy of each partition counts, without a look at the rows: keys that have expired or were flushed may be among them.</summary>
    public long EstimateKeys(byte keyspace) =>
        Enumerable.Range(0, map.PartitionCount).Sum(partition => logs.Select(log => log.Counts(map.Places.PlaceOf(keyspace), (ushort)partition).Live).DefaultIfEmpty().Max());

    /// <summary>The keys of a partition in one keyspace, each once. Those whose deadline is past are among them: see <see cref="HasEnded"/>.</summary>
    /// <param name="keyspace">As clients called it.</param>
    /// <param name="partition">Of <see cref="Map"/>.</param>
    public IEnumerable<SavedValue> Values(byte keyspace, int partition)
    {
        _unapplied ??= SavedCommits.WritesByPartition(map, logs);
        if (_last?.Number != partition)
            _last = (partition, new SavedPartition(
                map, logs, (ushort)partition, _unapplied[(ushort)partition], OnLost));
        return _last.Value.Rows.Values(map.Places.PlaceOf(keyspace), FlatBytesMax);
    }

    /// <summary>Its deadline is reached at a time, or that of each of its fields.</summary>
    public static bool HasEnded(SavedValue value, long wallMs) =>
        value.Head.FirstEndMs(value.Bytes) <= wallMs && ((value.Head.DeadlineMs != 0 && value.Head.DeadlineMs <= wallMs) || !ElementReader.HasLive(value.Bytes, wallMs));

    public void Dispose()
    {
        foreach (SavedLog log in logs)
            log.Dispose();
    }

    private void OnLost(byte place, byte[] key)
    {
        if (LostValues++ < LostKeysKeptMax)
            _lostKeys.Add((map.Places.NameOf(place), key));
    }
}
