using System.Globalization;
using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.Waits;

/// <summary>
/// Invariant 14, once all nodes are well again: several clients begin to wait for one list, one after the other; then as many elements come as there are clients. Each is to get the element of its
/// place, soon.
/// </summary>
internal sealed class ServingTrial
{
    private const int Invariant = 14, Waiters = 4;
    private const int FirstClient = 400;
    private const long PatienceMicros = 60_000_000;

    /// <summary>A wait is asked for again every 1.5 seconds at the latest; whoever needs that for each element was not woken.</summary>
    private const long ServedMicrosMax = 4_000_000;
    private const long QuickMicrosMax = 1_200_000;

    private readonly CallerContext _context;
    private readonly IReadOnlyList<SimulatedMachine> _machines;
    private readonly Caller[] _callers;
    private readonly Caller _pusher;
    private readonly ListCall?[] _calls = new ListCall?[Waiters];
    private readonly string _list;
    private readonly WaitQueueWatch _queue;
    private long _pushedMicros = long.MaxValue;
    private bool _isVoid;

    /// <param name="context">Shared by callers.</param>
    /// <param name="machines">Members.</param>
    /// <param name="random">For the places of clients.</param>
    public ServingTrial(CallerContext context, IReadOnlyList<SimulatedMachine> machines, SeededRandom random)
    {
        (_context, _machines) = (context, machines);
        _list = string.Create(CultureInfo.InvariantCulture, $"trial{random.Below(1000)}");
        _callers = [.. Enumerable.Range(0, Waiters).Select(index => new Caller(context, FirstClient + index, random.Fork($"{index}")))];
        _pusher = new Caller(context, FirstClient + Waiters, random.Fork("pusher"));
        _queue = new WaitQueueWatch(context, _list, Waiters);
    }

    /// <summary>Between two clients: clocks of nodes differ by less, and by their clocks they say who came first.</summary>
    public required long SpacingMicros { get; init; }

    /// <summary>Before the elements come.</summary>
    public required long SettlingMicros { get; init; }

    /// <summary>The elements then come as soon as all clients are queued (<see cref="WaitQueueWatch"/>).</summary>
    public required bool SpansSites { get; init; }

    /// <summary>All are served before the first wait is asked for again. Who is at that just when an element comes may be overtaken.</summary>
    private bool IsQuick => (Waiters - 1) * SpacingMicros + SettlingMicros < QuickMicrosMax;

    /// <summary>All were served, or had time enough for it.</summary>
    public bool IsDone => _isVoid || Array.TrueForAll(_calls, static call => call is { Outcome: not OperationOutcome.Pending })
        || (_pushedMicros != long.MaxValue && _context.Queue.NowMicros - _pushedMicros > ServedMicrosMax);

    public void Start() => Connect(0);

    public IEnumerable<Violation> Check()
    {
        for (int index = 0; index < Waiters && !_isVoid; index++)
        {
            if (_calls[index] is not { } call)
                continue;
            string expected = Element(index);
            if (call.Outcome == OperationOutcome.Pending)
                yield return new Violation(Invariant, $"{call}, although {expected} was there for {ServedMicrosMax / 1_000_000} s", _list);
            else if (IsQuick && !IsServedInTurn(index))
                yield return new Violation(Invariant, $"{call}, which came as number {index} and was to get {expected}", _list);
        }
    }

    /// <summary>The client has an element of its own, and was not overtaken while it was in the queue.</summary>
    private bool IsServedInTurn(int index)
    {
        string[] pushed = [.. Enumerable.Range(0, Waiters).Select(Element)];
        int[] taken = Array.ConvertAll(_calls, call => Array.IndexOf(pushed, call?.Taken?.Element));
        return taken[index] >= 0 && taken.Skip(index + 1).All(
            later => later < 0 || later > taken[index] || (later < taken[index] && _queue.WasRenewed(index)));
    }

    private static string Element(int index) => string.Create(CultureInfo.InvariantCulture, $"e{index}");

    /// <summary>All have connections before the first waits, so that none is late.</summary>
    private void Connect(int index)
    {
        Caller caller = index < Waiters ? _callers[index] : _pusher;
        caller.ConnectTo(_machines[index % _machines.Count], PatienceMicros, () =>
        {
            if (index < Waiters)
                Connect(index + 1);
            else
                Wait(0);
        }, () => caller.After(SpacingMicros, () => Connect(index)));
    }

    private void Wait(int index)
    {
        ListCall call = _calls[index] = new ListCall(FirstClient + index, [_list], _context.Queue.NowMicros);
        _callers[index].Call([["BLPOP", _list, "0"]], PatienceMicros, replies =>
        {
            if (!ListReplies.TryComplete(call, replies?[0], _context.Queue.NowMicros))
                _context.ReportNonsense($"{call} was answered {replies![0]}");
        });
        if (index + 1 < Waiters)
            _pusher.After(SpacingMicros, () => Wait(index + 1));
        else if (SpansSites)
            _queue.AwaitAll(Push);
        else
            _pusher.After(SettlingMicros, Push);
    }

    private void Push() => _pusher.Call([["RPUSH", _list, .. Enumerable.Range(0, Waiters).Select(Element)]], PatienceMicros, replies =>
    {
        _pushedMicros = _context.Queue.NowMicros;
        _isVoid = replies is null || replies[0].IsError; // some runs have disks and networks that are too slow for their time limits
    });
}
