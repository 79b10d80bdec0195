using Torc.Base;
using Torc.Simulator.Checkers;

namespace Torc.Simulator.Leases;

/// <summary>An acknowledged write of a key with a TTL. All times are true times, which no node knows.</summary>
public sealed record Lease(string Key, long SentMicros, long AcknowledgedMicros, long TtlMs)
{
    /// <summary>The TTL began at some time after the command was sent, so the key must exist until then.</summary>
    public long EndMicros => SentMicros + (TtlMs * Instant.MicrosPerMs);
}

/// <summary>
/// Checks invariant 33: while a majority of the clocks is right, no key or lock ends before its time.
/// </summary>
public sealed class LeaseChecker
{
    public const int Invariant = 33;

    /// <summary>
    /// The error with which a node may know a peer's clock over a slow link, and the noise that it ignores.
    /// </summary>
    private const long MeasurementErrorMs = 100 + 10;

    private readonly List<Lease> _grants = [];
    private readonly List<(Lease Lease, long MissedMicros)> _misses = [];

    /// <summary>The number of locks that were granted, and of sessions that were found to have ended.</summary>
    public int Count => _grants.Count + _misses.Count;

    /// <summary>Records that a lock was granted. Locks are never released, so they only expire.</summary>
    public void OnGranted(Lease lease) => _grants.Add(lease);

    /// <summary>Records that a command that was sent after the lease was acknowledged did not find its key.</summary>
    public void OnMissed(Lease lease, long answeredMicros) => _misses.Add((lease, answeredMicros));

    /// <param name="clockErrorMs">The largest error of a clock that counts as right.</param>
    public IEnumerable<Violation> Check(long clockErrorMs)
    {
        // One node sets the deadline, and another judges it.
        long slackMicros = 2 * (clockErrorMs + MeasurementErrorMs) * Instant.MicrosPerMs;
        foreach ((Lease lease, long missedMicros) in _misses)
        {
            if (missedMicros < lease.EndMicros - slackMicros)
                yield return new Violation(Invariant, $"{lease} was gone at {missedMicros} us", lease.Key);
        }
        foreach (IGrouping<string, Lease> grants in _grants.GroupBy(static lease => lease.Key, StringComparer.Ordinal))
        {
            Lease[] all = [.. grants];
            for (int one = 0; one < all.Length; one++)
            {
                // Either grant may have been the first, so both orders must be impossible.
                Lease first = all[one];
                if (all.Skip(one + 1).FirstOrDefault(other => other.AcknowledgedMicros < first.EndMicros - slackMicros
                    && first.AcknowledgedMicros < other.EndMicros - slackMicros) is { } second)
                    yield return new Violation(Invariant, $"a lock had two holders: {first} and {second}", first.Key);
            }
        }
    }
}
