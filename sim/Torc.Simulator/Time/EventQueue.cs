using Torc.Base;

namespace Torc.Simulator.Time;

/// <summary>
/// The simulator's virtual time. Events run on one thread, ordered by time and then by scheduling order, and the clock
/// jumps from one event to the next. <see cref="Hash"/> covers the time and label of every executed event and every
/// observed value, so two runs with the same hash are identical. This class never reads a real clock.
/// </summary>
public sealed class EventQueue
{
    private readonly PriorityQueue<ScheduledEvent, (long AtMicros, long Sequence)> _events = new();
    private long _sequence;

    /// <summary>
    /// Virtual microseconds since the run began. This is the true time, from which node clocks may deviate.
    /// </summary>
    public long NowMicros { get; private set; }

    public ulong Hash { get; private set; }

    public long EventsRun { get; private set; }

    public int Count => _events.Count;

    /// <summary>
    /// Runs <paramref name="action"/> after a delay. <paramref name="label"/> identifies the event's kind and subject,
    /// and is mixed into the hash.
    /// </summary>
    public ScheduledEvent After(long delayMicros, ulong label, Action action) => At(NowMicros + delayMicros, label, action);

    public ScheduledEvent At(long atMicros, ulong label, Action action)
    {
        Check.That(atMicros >= NowMicros);
        var scheduled = new ScheduledEvent(label, action);
        _events.Enqueue(scheduled, (atMicros, _sequence++));
        return scheduled;
    }

    /// <summary>Mixes an event's result into the hash.</summary>
    public void Observe(ulong word) => Hash = StableHash.Combine(Hash, word);

    public void Observe(ReadOnlySpan<byte> bytes) => Observe(StableHash.Hash64(bytes));

    /// <summary>
    /// Runs the next event. Returns false if no event is due at or before <paramref name="untilMicros"/>.
    /// </summary>
    public bool RunNext(long untilMicros = long.MaxValue)
    {
        while (_events.TryPeek(out ScheduledEvent? next, out (long AtMicros, long Sequence) due))
        {
            if (due.AtMicros > untilMicros)
                break;
            _events.Dequeue();
            if (next.IsCancelled)
                continue;
            NowMicros = due.AtMicros;
            Observe((ulong)due.AtMicros);
            Observe(next.Label);
            EventsRun++;
            next.Run();
            return true;
        }
        return false;
    }

    /// <summary>Runs all events up to the given time, and advances the clock to that time.</summary>
    public void RunUntil(long untilMicros)
    {
        while (RunNext(untilMicros))
        {
        }
        NowMicros = Math.Max(NowMicros, untilMicros);
    }
}

/// <summary>A pending event. A canceled event never runs and does not affect the hash.</summary>
public sealed class ScheduledEvent(ulong label, Action action)
{
    private Action? _action = action;

    public ulong Label { get; } = label;

    public bool IsCancelled => _action is null;

    public void Cancel() => _action = null;

    internal void Run()
    {
        Action? action = _action;
        _action = null;
        action?.Invoke();
    }
}
