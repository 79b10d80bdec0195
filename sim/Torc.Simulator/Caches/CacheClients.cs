using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Caches;

/// <summary>
/// Runs the clients that fill the cache, and collects their violations of invariant 16 (a key returns its last
/// acknowledged value or nothing).
/// </summary>
internal sealed class CacheClients
{
    private const int Invariant = 16, FirstClient = 600;

    private readonly List<CacheClient> _clients = [];
    private readonly List<(long AtMicros, Violation Violation)> _violations = [];

    public CacheClients(CacheWorkload workload, CallerContext context, SeededRandom random)
    {
        for (int client = FirstClient; client < FirstClient + workload.Clients; client++)
            _clients.Add(new CacheClient(context, workload, client, random.Fork($"client {client}"),
                (key, what) => _violations.Add((context.Queue.NowMicros, new Violation(Invariant, what, key)))));
    }

    /// <summary>The number of evictions that the clients have observed.</summary>
    public long Missed => _clients.Sum(static client => client.Missed);

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <summary>Returns the violations that injected data loss does not explain.</summary>
    /// <param name="checkUntilMicros">
    /// Returns the time after which a key's acknowledged writes may have been lost.
    /// </param>
    public IEnumerable<Violation> Check(Func<string, long> checkUntilMicros) =>
        _violations.Where(entry => entry.AtMicros <= checkUntilMicros(entry.Violation.Key)).Select(static entry => entry.Violation);
}
