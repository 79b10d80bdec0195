using System.Globalization;
using Torc.Base;
using Torc.Simulator.Checkers;
using Torc.Simulator.Clients;
using Torc.Simulator.Cluster;

namespace Torc.Simulator.BlockingPops;

/// <summary>
/// Checks invariant 14 after faults have healed: blocked clients are served promptly and in arrival order. Several
/// clients block on one list, one after another, and then one element per client is pushed. The nth client must receive
/// the nth element.
/// </summary>
internal sealed class ServingTrial
{
    private const int Invariant = 14, Waiters = 4;
    private const int FirstClient = 400;
    private const long TimeoutMicros = 60_000_000;

    /// <summary>
    /// The time limit for serving all clients. A node renews a blocked client's wait at least every 1.5 seconds, which
    /// also finds new elements. If wakeups are lost and each element needs a renewal, this limit is exceeded.
    /// </summary>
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
    private bool _pushFailed;

    /// <param name="context">The environment shared by all simulated clients.</param>
    /// <param name="machines">The machines of the cluster's members.</param>
    /// <param name="random">Chooses the list's name and seeds the clients.</param>
    public ServingTrial(CallerContext context, IReadOnlyList<SimulatedMachine> machines, SeededRandom random)
    {
        (_context, _machines) = (context, machines);
        _list = string.Create(CultureInfo.InvariantCulture, $"trial{random.Below(1000)}");
        _callers = [.. Enumerable.Range(0, Waiters).Select(index => new Caller(context, FirstClient + index, random.Fork($"{index}")))];
        _pusher = new Caller(context, FirstClient + Waiters, random.Fork("pusher"));
        _queue = new WaitQueueWatch(context, _list, Waiters);
    }

    /// <summary>
    /// The delay between two clients. It must exceed the clock skew, because nodes order clients by their own clocks.
    /// </summary>
    public required long SpacingMicros { get; init; }

    /// <summary>The delay between the last client's BLPOP and the push.</summary>
    public required long SettlingMicros { get; init; }

    /// <summary>
    /// Whether the cluster spans several sites. If so, the elements are pushed as soon as all clients are queued
    /// (<see cref="WaitQueueWatch"/>), instead of after a fixed delay.
    /// </summary>
    public required bool SpansSites { get; init; }

    /// <summary>
    /// Whether all clients can be served before the first wait is renewed. The order is checked only then, because a
    /// client may be overtaken if an element arrives during its renewal.
    /// </summary>
    private bool IsQuick => (Waiters - 1) * SpacingMicros + SettlingMicros < QuickMicrosMax;

    /// <summary>Whether all clients were served, the time limit has passed, or the push failed.</summary>
    public bool IsDone => _pushFailed || Array.TrueForAll(_calls, static call => call is { Outcome: not OperationOutcome.Pending })
        || (_pushedMicros != long.MaxValue && _context.Queue.NowMicros - _pushedMicros > ServedMicrosMax);

    public void Start() => Connect(0);

    public IEnumerable<Violation> Check()
    {
        for (int index = 0; index < Waiters && !_pushFailed; index++)
        {
            if (_calls[index] is not { } call)
                continue;
            string expected = Element(index);
            if (call.Outcome == OperationOutcome.Pending)
                yield return new Violation(
                    Invariant, $"{call}, although {expected} was available for {ServedMicrosMax / 1_000_000} s", _list);
            else if (IsQuick && !IsServedInOrder(index))
                yield return new Violation(Invariant, $"{call}, but waiter {index} should get {expected}", _list);
        }
    }

    /// <summary>Whether the client received a distinct element, and was not overtaken while it was queued.</summary>
    private bool IsServedInOrder(int index)
    {
        string[] pushed = [.. Enumerable.Range(0, Waiters).Select(Element)];
        int[] taken = Array.ConvertAll(_calls, call => Array.IndexOf(pushed, call?.Taken?.Element));
        return taken[index] >= 0 && taken.Skip(index + 1).All(
            later => later < 0 || later > taken[index] || (later < taken[index] && _queue.WasRenewed(index)));
    }

    private static string Element(int index) => string.Create(CultureInfo.InvariantCulture, $"e{index}");

    /// <summary>
    /// Connects all clients before the first one blocks, so that connection delays cannot reorder them.
    /// </summary>
    private void Connect(int index)
    {
        Caller caller = index < Waiters ? _callers[index] : _pusher;
        caller.ConnectTo(_machines[index % _machines.Count], TimeoutMicros, () =>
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
        _callers[index].Call([["BLPOP", _list, "0"]], TimeoutMicros, replies =>
        {
            if (!ListReplies.TryComplete(call, replies?[0], _context.Queue.NowMicros))
                _context.ReportBadReply($"{call} was answered {replies![0]}");
        });
        if (index + 1 < Waiters)
            _pusher.After(SpacingMicros, () => Wait(index + 1));
        else if (SpansSites)
            _queue.AwaitAll(Push);
        else
            _pusher.After(SettlingMicros, Push);
    }

    private void Push() => _pusher.Call([["RPUSH", _list, .. Enumerable.Range(0, Waiters).Select(Element)]], TimeoutMicros, replies =>
    {
        _pushedMicros = _context.Queue.NowMicros;
        // The push can fail because some runs have disks and networks that are too slow for their timeouts.
        _pushFailed = replies is null || replies[0].IsError;
    });
}
