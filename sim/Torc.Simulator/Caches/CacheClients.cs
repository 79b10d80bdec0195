using Torc.Base;
using Torc.Core.Maps;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Caches;

/// <summary>
/// Runs the clients that fill the cache, and collects their violations of invariant 16 (a key returns its last
/// acknowledged value or nothing).
/// </summary>
internal sealed class CacheClients
{
    private const int Invariant = 16, FirstClient = 600;

    private readonly List<CacheClient> _clients = [];
    private readonly List<CacheScanner> _scanners = [];
    private readonly List<(long AtMicros, Violation Violation)> _violations = [];

    public CacheClients(RunSettings settings, CallerContext context, SeededRandom random)
    {
        CacheWorkload workload = settings.Cache;
        Dictionary<string, long> absentSinceMicros = [];
        // Below this level, a scan can list the keys of a replica that was left out of tombstone collection.
        bool checksScans = !settings.IsUpgraded && settings.LevelMax >= ClusterLevel.FencedScans;
        for (int client = FirstClient; client < FirstClient + workload.Clients; client++)
        {
            _clients.Add(new(context, workload, client, random.Fork($"client {client}"), absentSinceMicros, Report));
            int scanner = client + workload.Clients;
            if (checksScans)
                _scanners.Add(new(context, scanner, random.Fork($"scanner {scanner}"), absentSinceMicros, Report));
        }

        void Report(string key, string what) =>
            _violations.Add((context.Queue.NowMicros, new Violation(Invariant, what, key)));
    }

    /// <summary>The number of evictions that the clients have observed.</summary>
    public long Missed => _clients.Sum(static client => client.Missed);

    public void Start()
    {
        _clients.ForEach(static client => client.Start());
        _scanners.ForEach(static scanner => scanner.Start());
    }

    public void Stop()
    {
        _clients.ForEach(static client => client.Stop());
        _scanners.ForEach(static scanner => scanner.Stop());
    }

    /// <summary>Returns the violations that injected data loss does not explain.</summary>
    /// <param name="checkUntilMicros">
    /// Returns the time after which a key's acknowledged writes may have been lost.
    /// </param>
    public IEnumerable<Violation> Check(Func<string, long> checkUntilMicros) =>
        _violations.Where(entry => entry.AtMicros <= checkUntilMicros(entry.Violation.Key)).Select(static entry => entry.Violation);
}
