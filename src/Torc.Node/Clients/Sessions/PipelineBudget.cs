// Admission control: the connections that are pipelining divide a budget of commands equally, and the rest of their
// input waits in their sockets. Without it, a few hundred pipelines start more commands than a node can finish before
// they time out, and the node spends its time on timeouts and BUSY errors.
//
// The budget is the work that pipelines have completed in about the last eighth of the operation timeout. By Little's
// law, it grows while commands take less than that time and shrinks while they take more, however fast the node is.
// A round trip between sites is added to that time, because distance is no sign of overload.
//
// Connections do not queue for a shared pool, because commands that wait for a lock or a dead peer could then hold the
// whole pool. Each connection always has a small window, and only its own replies make room in that window.

namespace Torc.Node.Clients.Sessions;

/// <summary>The node-wide part of admission control (see <see cref="PipelineWindow"/>). Thread-safe.</summary>
public sealed class PipelineBudget
{
    /// <summary>
    /// The target latency is the operation timeout divided by this, which leaves time for commands that need several
    /// round trips.
    /// </summary>
    private const int TimeoutDivisor = 8;

    /// <summary>The minimum budget is <see cref="NodeOptions.PipelinedCommandsMax"/> divided by this.</summary>
    private const int MinimumDivisor = 8;

    /// <summary>
    /// The minimum budget per connection. With less, socket writes would take most of the time, which would shrink the
    /// budget further.
    /// </summary>
    private const int EfficientShareUnits = 24;

    /// <summary>The count of completed work decays by 1/DecaySteps, DecaySteps times per period.</summary>
    private const int DecaySteps = 8;

    private long _completedUnits;
    private long _decayedMicros;
    private int _connections;
    private long _waits;

    /// <summary>The connections that share the budget now.</summary>
    public int Connections => Volatile.Read(ref _connections);

    /// <summary>How often input had to wait because its connection had used up its share.</summary>
    public long Waits => Interlocked.Read(ref _waits);

    /// <summary>Records completed work and returns the current budget, both in units of small commands.</summary>
    internal long Update(long completedUnits, Instant now, NodeOptions options, int siteRoundTripMs)
    {
        long periodMicros = options.OperationTimeoutMs * Instant.MicrosPerMs / TimeoutDivisor;
        long stepMicros = (periodMicros + (siteRoundTripMs * Instant.MicrosPerMs)) / DecaySteps;
        long last = Volatile.Read(ref _decayedMicros);
        long steps = (now.MonotonicMicros - last) / stepMicros;
        if (steps > 0 && Interlocked.CompareExchange(ref _decayedMicros, last + (steps * stepMicros), last) == last)
        {
            long forgotten = Volatile.Read(ref _completedUnits) * Math.Min(steps, DecaySteps) / DecaySteps;
            Interlocked.Add(ref _completedUnits, -forgotten);
        }
        int unitsMax = options.PipelinedCommandsMax;
        int unitsMin = Math.Clamp(Connections * EfficientShareUnits, unitsMax / MinimumDivisor, unitsMax);
        return Math.Clamp(Interlocked.Add(ref _completedUnits, completedUnits), unitsMin, unitsMax);
    }

    internal void Join() => Interlocked.Increment(ref _connections);

    internal void Leave() => Interlocked.Decrement(ref _connections);

    internal void CountWait() => Interlocked.Increment(ref _waits);
}
