using Torc.Cli.Client;

namespace Torc.Cli.Migration.Target;

/// <summary>Adds up how much the processes' <c>evicted_keys</c> counters have grown since an import began.</summary>
internal sealed class EvictionCounts
{
    /// <summary>The last value of each counter, by the run ID of the process.</summary>
    private readonly Dictionary<string, long> _counters = [];

    private long _evicted;

    /// <summary>The number of keys evicted during the import. Any thread may read it.</summary>
    internal long Evicted => Interlocked.Read(ref _evicted);

    internal int Processes => _counters.Count;

    /// <summary>Whether any process has evicted keys, even before the import.</summary>
    internal bool HasEverEvicted => _counters.Values.Any(static counter => counter > 0);

    /// <summary>
    /// Records a node process's counter. Returns false if it has evictions that cannot be dated to before or during the
    /// import.
    /// </summary>
    /// <param name="info">The process's reply to INFO.</param>
    /// <param name="importSeconds">The seconds since the import began, or null when recording the baseline.</param>
    internal bool TryAdd(InfoFields info, long? importSeconds)
    {
        string process = info["run_id"] ?? "";
        long now = info.Number("evicted_keys");
        bool isKnown = _counters.TryGetValue(process, out long before);
        _counters[process] = now;
        if (importSeconds is null)
            return true;
        if (!isKnown && info.Number("uptime_in_seconds") >= importSeconds)
            return now == 0;
        Interlocked.Add(ref _evicted, now >= before ? now - before : now); // CONFIG RESETSTAT lowers the counter.
        return true;
    }
}
