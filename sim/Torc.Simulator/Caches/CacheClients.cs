using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;

namespace Torc.Simulator.Caches;

/// <summary>All clients of a run that fill a cache, and what they saw against invariant 16.</summary>
internal sealed class CacheClients
{
    private const int Invariant = 16, FirstClient = 600;

    private readonly List<CacheClient> _clients = [];
    private readonly List<(long AtMicros, Violation Violation)> _wrong = [];

    public CacheClients(CacheWorkload workload, CallerContext context, SeededRandom random)
    {
        for (int client = FirstClient; client < FirstClient + workload.Clients; client++)
            _clients.Add(new CacheClient(context, workload, client, random.Fork($"client {client}"), (key, what) => _wrong.Add((context.Queue.NowMicros, new Violation(Invariant, what, key)))));
    }

    /// <summary>Keys that a client found evicted.</summary>
    public long Missed => _clients.Sum(static client => client.Missed);

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <param name="holdsUntilMicros">By key: from then on acknowledged data of it may be lost.</param>
    public IEnumerable<Violation> Check(Func<string, long> holdsUntilMicros) =>
        _wrong.Where(wrong => wrong.AtMicros <= holdsUntilMicros(wrong.Violation.Key)).Select(static wrong => wrong.Violation);
}
