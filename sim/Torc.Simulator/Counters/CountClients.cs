using System.Globalization;
using Torc.Base;
using Torc.Core.Replication;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Counters;

/// <summary>
/// Runs the clients that increment counters, and checks invariant 15: each increment that was acknowledged at a local
/// consistency level is counted exactly once.
/// </summary>
internal sealed class CountClients
{
    private const int Invariant = 15, Reader = 499;
    private const long TimeoutMicros = 5_000_000, RetryMicros = 50_000;

    private readonly List<CountClient> _clients = [];
    private readonly Tally[] _tallies;
    private readonly Caller _reader;

    public CountClients(RunPlan plan, CallerContext context, SeededRandom random)
    {
        CountWorkload workload = plan.Settings.Counts;
        _tallies = [.. Enumerable.Range(0, workload.Counters).Select(static number => new Tally(string.Create(CultureInfo.InvariantCulture, $"n{number}")))];
        _reader = new Caller(context, Reader, random.Fork("reader")) { Level = ConsistencyLevel.EachQuorum };
        foreach (int client in plan.Clients.Where(static client => client >= RunPlan.FirstCountingClient))
            _clients.Add(new CountClient(context, workload, _tallies, client, random.Fork($"client {client}"), number => plan.IsDropped(client, number)));
    }

    /// <summary>Whether no client has a command in flight.</summary>
    public bool IsQuiet => _clients.TrueForAll(static client => !client.IsBusy);

    public bool IsRead => _clients.Count == 0 || Array.TrueForAll(_tallies, static tally => tally.Found is not null);

    public long Acknowledged => _tallies.Sum(static tally => tally.Acknowledged);

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <summary>
    /// Reads the final value of each counter. Call it once all nodes are healthy and all clients are idle.
    /// </summary>
    public void Read()
    {
        if (IsRead)
            return;
        Tally tally = _tallies.First(static tally => tally.Found is null);
        _reader.Connect(TimeoutMicros, () => _reader.Call([["GET", tally.Key]], TimeoutMicros, replies =>
        {
            if (replies is null || replies[0].IsError)
                _reader.Disconnect(); // The node may have left the cluster.
            else
                tally.Found = replies[0].IsNull ? 0 : long.Parse(replies[0].Text, CultureInfo.InvariantCulture);
            _reader.After(tally.Found is null ? RetryMicros : 1, Read);
        }));
    }

    /// <param name="mayHaveLost">
    /// Whether any node has lost data, which may include increments that were not yet replicated.
    /// </param>
    public IEnumerable<Violation> Check(bool mayHaveLost) => _tallies
        .Where(tally => tally.Found is { } found && (found > tally.Sent || (found < tally.Acknowledged && !mayHaveLost)))
        .Select(static tally => new Violation(Invariant, tally.ToString(), tally.Key));
}
