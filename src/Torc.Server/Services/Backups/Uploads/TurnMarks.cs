using Torc.Core.Maps;
using Torc.Server.Hosting.Shards;
using Torc.Server.Services.Backups.Repository;

namespace Torc.Server.Services.Backups.Uploads;

/// <summary>
/// What one shard's turns leave for the archive or a backup: <see cref="TimeMarks"/>, and the maps that it took.
/// Used under the shard's lock.
/// Marks lie in small lists, so that no turn waits for a long one to be copied. A clock that goes back counts as one that stands.
/// </summary>
internal sealed class TurnMarks(ClusterMap map) : ITurnObserver
{
    private const int ListMarks = 4_096;

    /// <summary>64 MiB: over an hour of a shard that is never idle.</summary>
    private const int ListsMax = 1_024;

    private List<List<TimeMark>> _lists = [];
    private List<(long AtMs, ClusterMap Map)> _maps = [];
    private ClusterMap _map = map;

    /// <summary>Nobody took the marks for too long, and some are missing.</summary>
    internal bool IsOverrun { get; private set; }

    /// <summary>The time of the newest mark.</summary>
    internal long LastMs { get; private set; }

    public void Note(long timeMs, long before, long after, ClusterMap? now)
    {
        if (now is not null && now != _map && !IsOverrun)
            _maps.Add((timeMs, _map = now));
        if (timeMs <= LastMs || before == after)
            return;
        LastMs = timeMs;
        if (_lists.Count == 0 || _lists[^1].Count == ListMarks)
        {
            if (IsOverrun |= _lists.Count == ListsMax)
                return;
            _lists.Add([]);
        }
        _lists[^1].Add(new TimeMark(timeMs, before));
    }

    /// <summary>Takes what is of turns up to a millisecond that has just been read from the clock.</summary>
    /// <param name="endOffset">Where the log ends; lowered to where those turns end.</param>
    internal (IEnumerable<TimeMark> Marks, List<(long AtMs, ClusterMap Map)> Maps) Take(long toMs, ref long endOffset)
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
        _lists = [.. later.Chunk(ListMarks).Select(static marks => marks.ToList())];
        _maps = [];
        return taken;
    }
}
