using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;

namespace Torc.Simulator.BlockingPops;

/// <summary>
/// All clients of a simulation run that push to lists and block on them, and the history of their calls. After faults
/// have healed, a <see cref="ServingTrial"/> checks that blocked clients are served in arrival order.
/// </summary>
internal sealed class ListClients
{
    private const int Reader = 399;
    private const long TimeoutMicros = 5_000_000, RetryMicros = 50_000;

    /// <summary>
    /// With a larger clock error, nodes cannot determine which client blocked first, so all clients of the trial
    /// connect to the same node.
    /// </summary>
    private const long ClockErrorMsMax = 50;
    private const long SpacingMicrosMin = 50_000;

    /// <summary>
    /// Upper bounds, in multiples of the mean delay, on the time that a command needs to reach its node and to join the
    /// wait queue at the coordinator.
    /// </summary>
    private const int DelaysToNode = 10, DelaysToWait = 30;

    private readonly CallerContext _context;
    private readonly RunSettings _settings;
    private readonly SeededRandom _random;
    private readonly List<ListCall> _calls = [];
    private readonly List<ListClient> _clients = [];
    private readonly Dictionary<string, string[]> _remaining = [];
    private readonly Caller _reader;
    private ServingTrial? _trial;
    private bool _isRead;

    public ListClients(RunPlan plan, CallerContext context, SeededRandom random)
    {
        (_context, _random, _settings) = (context, random, plan.Settings);
        _reader = new Caller(context, Reader, random.Fork("reader"));
        foreach (int client in plan.Clients.Where(static client => client is >= RunPlan.FirstWaitingClient and < RunPlan.FirstCountingClient))
            _clients.Add(new ListClient(
                context, plan.Settings.Waits, _calls, client, random.Fork($"client {client}"),
                number => plan.IsDropped(client, number)));
    }

    public IReadOnlyList<ListCall> Calls => _calls;

    /// <summary>Whether no client is waiting for a reply.</summary>
    public bool IsQuiet => _clients.TrueForAll(static client => !client.IsBusy);

    /// <summary>Whether the final reads of the lists and the trial have finished.</summary>
    public bool IsDone => _clients.Count == 0 || (_isRead && _trial is { IsDone: true });

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <summary>Reads the final lists and starts the trial. All nodes must be healthy and all clients idle.</summary>
    /// <param name="members">The machines of the cluster's members.</param>
    /// <param name="clockErrorMs">The largest error of any node's clock during the run.</param>
    public void Finish(IReadOnlyList<SimulatedMachine> members, long clockErrorMs)
    {
        if (_clients.Count == 0)
            return;
        Read([.. _calls.SelectMany(static call => call.Lists).Distinct().Order(StringComparer.Ordinal)], 0);
        bool clocksAgree = clockErrorMs <= ClockErrorMsMax;
        long delay = _settings.Network.DelayMinMicros + _settings.Network.DelayMeanMicros, disk = _settings.DiskMicrosMin + _settings.DiskMicrosMean;
        _trial = new ServingTrial(_context, clocksAgree ? members : [members[_random.Below(members.Count)]], _random.Fork("trial"))
        {
            SpacingMicros = SpacingMicrosMin + DelaysToNode * delay + (clocksAgree ? 2 * clockErrorMs * Instant.MicrosPerMs : 0),
            SettlingMicros = SpacingMicrosMin + DelaysToWait * (delay + disk),
            SpansSites = _settings.Network.Sites is not null,
        };
        _trial.Start();
    }

    /// <param name="mayHaveLost">Whether a fault may have destroyed acknowledged writes to a given list.</param>
    public IEnumerable<Violation> Check(Func<string, bool> mayHaveLost)
    {
        foreach (string list in _remaining.Keys.Where(mayHaveLost).ToArray())
            _remaining.Remove(list);
        return (_isRead ? ElementChecker.Check(_calls, _remaining) : []).Concat(_trial?.Check() ?? []);
    }

    private void Read(string[] lists, int next)
    {
        _isRead = next == lists.Length;
        if (!_isRead)
        {
            _reader.Connect(TimeoutMicros, () => _reader.Call([["LRANGE", lists[next], "0", "-1"]], TimeoutMicros, replies =>
            {
                bool isAnswered = replies is not null && !replies[0].IsError;
                if (isAnswered)
                    _remaining[lists[next]] = [.. replies![0].Items.Select(static element => element.Text)];
                else
                    _reader.Disconnect(); // the node may have left the cluster
                _reader.After(isAnswered ? 1 : RetryMicros, () => Read(lists, isAnswered ? next + 1 : next));
            }));
        }
    }
}
