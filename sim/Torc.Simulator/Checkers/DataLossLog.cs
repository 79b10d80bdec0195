using Torc.Base;

namespace Torc.Simulator.Checkers;

/// <summary>
/// Records when each node was missing data. An interval begins with a disk wipe, corruption, or a power loss (unless
/// durability is "always"), and ends when all of the node's partitions are in sync again. The checkers excuse a lost
/// write if at least as many nodes were missing data at the same time as had stored the write.
/// </summary>
public sealed class DataLossLog
{
    private readonly List<(int Node, long FromMicros, long UntilMicros)> _losses = [];

    /// <summary>
    /// Records a data loss. Call it even if the node is already missing data, because the node also loses the writes
    /// that it has received since.
    /// </summary>
    public void Lost(int node, long atMicros) => _losses.Add((node, atMicros, long.MaxValue));

    /// <summary>Records that all of the node's partitions are in sync again.</summary>
    public void Recovered(int node, long atMicros)
    {
        for (int index = 0; index < _losses.Count; index++)
        {
            (int lostNode, long from, long until) = _losses[index];
            if (lostNode == node && until == long.MaxValue)
            {
                Check.That(atMicros >= from);
                _losses[index] = (node, from, atMicros);
            }
        }
    }

    public bool IsLost(int node) => _losses.Exists(loss => loss.Node == node && loss.UntilMicros == long.MaxValue);

    /// <summary>
    /// Returns whether at least <paramref name="holders"/> nodes were missing data simultaneously at some time in
    /// [from, until].
    /// </summary>
    public bool Excuses(int holders, long fromMicros, long untilMicros)
    {
        foreach ((_, long begin, long end) in _losses)
        {
            // The count peaks either when a loss begins or at the start of the range, so only those times are checked.
            long moment = Math.Max(begin, fromMicros);
            if (moment > untilMicros || moment > end)
                continue;
            if (CountAt(moment) >= holders)
                return true;
        }
        return false;
    }

    /// <summary>
    /// Returns the time of the first loss, at or after <paramref name="fromMicros"/>, that left at least
    /// <paramref name="holders"/> nodes missing data, or <see cref="long.MaxValue"/> if there was none.
    /// </summary>
    public long FirstSimultaneousLoss(int holders, long fromMicros)
    {
        long first = long.MaxValue;
        foreach ((_, long begin, _) in _losses)
        {
            if (begin >= fromMicros && begin < first && CountAt(begin) >= holders)
                first = begin;
        }
        return first;
    }

    private int CountAt(long micros)
    {
        var nodes = new HashSet<int>();
        foreach ((int node, long from, long until) in _losses)
        {
            if (from <= micros && micros <= until)
                nodes.Add(node);
        }
        return nodes.Count;
    }
}
