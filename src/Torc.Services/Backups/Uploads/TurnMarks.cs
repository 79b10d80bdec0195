using Torc.Core.Maps;
using Torc.Hosting.Shards;
using Torc.Services.Backups.Repository;

namespace Torc.Services.Backups.Uploads;

/// <summary>
/// Records the <see cref="TimeMarks"/> of one shard's turns (batches of requests) and the cluster maps that the shard
/// adopts, for the archive or a backup. Use it under the shard's lock.
/// The marks are kept in small lists, so that no turn has to wait for a large list to be resized. A clock that goes
/// backward is treated as stopped.
/// </summary>
/// <remarks>A time mark is the log's end offset just before the first append in a given millisecond.</remarks>
internal sealed class TurnMarks(ClusterMap map) : ITurnObserver
{
    private const int MarksPerList = 4_096;

    /// <summary>Limits the marks to 64 MiB, which is enough for over an hour on a shard that is never idle.</summary>
    private const int ListsMax = 1_024;

    private List<List<TimeMark>> _lists = [];
    private List<(long AtMs, ClusterMap Map)> _maps = [];
    private ClusterMap _map = map;

    /// <summary>Whether marks were dropped because they were not collected in time.</summary>
    internal bool HasDroppedMarks { get; private set; }

    /// <summary>The time of the newest mark.</summary>
    internal long LastMs { get; private set; }

    /// <summary>Records a turn, given the log's end offset before and after it, and the current cluster map.</summary>
    public void OnTurn(long timeMs, long before, long after, ClusterMap? map)
    {
        if (map is not null && map != _map && !HasDroppedMarks)
            _maps.Add((timeMs, _map = map));
        if (timeMs <= LastMs || before == after)
            return;
        LastMs = timeMs;
        if (_lists.Count == 0 || _lists[^1].Count == MarksPerList)
        {
            if (HasDroppedMarks |= _lists.Count == ListsMax)
                return;
            _lists.Add([]);
        }
        _lists[^1].Add(new TimeMark(timeMs, before));
    }

    /// <summary>
    /// Removes and returns the recorded maps, and the marks up to a time that the clock has already reached.
    /// </summary>
    /// <param name="endOffset">On entry, the end of the log. It is lowered to exclude any later turns.</param>
    internal (IEnumerable<TimeMark> Marks, List<(long AtMs, ClusterMap Map)> Maps) TakeUpTo(long toMs, ref long endOffset)
    {
        var later = new List<TimeMark>();
        while (_lists.Count > 0 && _lists[^1][^1] is var last && last.TimeMs > toMs)
        {
            later.Add(last);
            endOffset = last.Offset;
            _lists[^1].RemoveAt(_lists[^1].Count - 1);
            if (_lists[^1].Count == 0)
                _lists.RemoveAt(_lists.Count - 1);
        }
        later.Reverse();
        (IEnumerable<TimeMark> Marks, List<(long, ClusterMap)> Maps) taken = (_lists.SelectMany(static list => list), _maps);
        _lists = [.. later.Chunk(MarksPerList).Select(static marks => marks.ToList())];
        _maps = [];
        return taken;
    }
}
