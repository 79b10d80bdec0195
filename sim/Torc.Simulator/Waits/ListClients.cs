using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;
using Torc.Simulator.Runs;

namespace Torc.Simulator.Waits;

/// <summary>All clients of a run that push to lists and wait for their elements, what came of it, and a trial of their order when all is well again.</summary>
internal sealed class ListClients
{
    private const int Reader = 399;
    private const long PatienceMicros = 5_000_000, RetryMicros = 50_000;

    /// <summary>Clocks that differ by more do not say who came first: then all clients of the trial are at one node.</summary>
    private const long ClockErrorMsMax = 50;
    private const long SpacingMicrosMin = 50_000;

    /// <summary>Mean delays that a command surely needs to come to its node, and to wait at the coordinator.</summary>
    private const int DelaysToNode = 10, DelaysToWait = 30;

    private readonly CallerContext _context;
    private readonly RunSettings _settings;
    private readonly SeededRandom _random;
    private readonly List<ListCall> _calls = [];
    private readonly List<ListClient> _clients = [];
    private readonly Dictionary<string, string[]> _left = [];
    private readonly Caller _reader;
    private ServingTrial? _trial;
    private bool _isRead;

    public ListClients(RunPlan plan, CallerContext context, SeededRandom random)
    {
        (_context, _random, _settings) = (context, random, plan.Settings);
        _reader = new Caller(context, Reader, random.Fork("reader"));
        foreach (int client in plan.Clients.Where(static client => client is >= RunPlan.FirstWaitingClient and < RunPlan.FirstCountingClient))
            _clients.Add(new ListClient(context, plan.Settings.Waits, _calls, client, random.Fork($"client {client}"), number => plan.IsDropped(client, number)));
    }

    public IReadOnlyList<ListCall> Calls => _calls;

    /// <summary>Nobody waits any more.</summary>
    public bool IsQuiet => _clients.TrueForAll(static client => !client.IsBusy);

    /// <summary>The lists were read after the run, and the trial is over.</summary>
    public bool IsDone => _clients.Count == 0 || (_isRead && _trial is { IsDone: true });

    public void Start() => _clients.ForEach(static client => client.Start());

    public void Stop() => _clients.ForEach(static client => client.Stop());

    /// <summary>After the run, with all nodes well and all clients quiet.</summary>
    /// <param name="members">Machines.</param>
    /// <param name="clockErrorMs">The most that any clock was wrong.</param>
    public void Finish(IReadOnlyList<SimulatedMachine> members, long clockErrorMs)
    {
        if (_clients.Count == 0)
            return;
        Read([.. _calls.SelectMany(static call => call.Lists).Distinct().Order(StringComparer.Ordinal)], 0);
        bool isClose = clockErrorMs <= ClockErrorMsMax;
        long delay = _settings.Network.DelayMinMicros + _settings.Network.DelayMeanMicros, disk = _settings.DiskMicrosMin + _settings.DiskMicrosMean;
        _trial = new ServingTrial(_context, isClose ? members : [members[_random.Below(members.Count)]], _random.Fork("trial"))
        {
            SpacingMicros = SpacingMicrosMin + DelaysToNode * delay + (isClose ? 2 * clockErrorMs * Instant.MicrosPerMs : 0),
            SettlingMicros = SpacingMicrosMin + DelaysToWait * (delay + disk),
            SpansSites = _settings.Network.Sites is not null,
        };
        _trial.Start();
    }

    /// <param name="mayHaveLost">Whether nodes may have lost what was acknowledged of a list.</param>
    public IEnumerable<Violation> Check(Func<string, bool> mayHaveLost)
    {
        foreach (string list in _left.Keys.Where(mayHaveLost).ToArray())
            _left.Remove(list);
        return (_isRead ? ElementChecker.Check(_calls, _left) : []).Concat(_trial?.Check() ?? []);
    }

    private void Read(string[] lists, int next)
    {
        _isRead = next == lists.Length;
        if (!_isRead)
        {
            _reader.Connect(PatienceMicros, () => _reader.Call([["LRANGE", lists[next], "0", "-1"]], PatienceMicros, replies =>
            {
                bool isAnswered = replies is not null && !replies[0].IsError;
                if (isAnswered)
                    _left[lists[next]] = [.. replies![0].Items.Select(static element => element.Text)];
                else
                    _reader.Leave(); // the node may be no member any more
                _reader.After(isAnswered ? 1 : RetryMicros, () => Read(lists, isAnswered ? next + 1 : next));
            }));
        }
    }
}
