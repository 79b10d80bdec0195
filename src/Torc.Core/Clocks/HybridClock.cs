namespace Torc.Core.Clocks;

/// <summary>
/// A hybrid logical clock (Kulkarni et al., "Logical Physical Clocks", 2014). Timestamps follow the wall clock while it
/// advances, and otherwise increment a counter, which overflows into the milliseconds. Each timestamp is greater than
/// all that were issued or observed before, and than the version that it replaces.
/// </summary>
/// <remarks>
/// No high-water mark is persisted, because a restarted node is a new actor and so cannot repeat a version. Data is
/// never rejected for a timestamp in the future, because that would lose an acknowledged write from a peer with a fast
/// clock. Instead, the wall time is the one that the nodes agree on (Membership.ClockAgreement).
/// </remarks>
public sealed class HybridClock(Actor actor)
{
    private ulong _last;

    public Actor Actor { get; private set; } = actor;

    /// <summary>The greatest timestamp that was issued or observed.</summary>
    public ulong Latest => _last;

    /// <summary>The current time, and at least <see cref="Latest"/>. It does not advance the clock.</summary>
    public ulong Read(Instant now) => Math.Max(StampOf(now), _last);

    /// <summary>Switches to a new actor after the node has joined a cluster and received its ID.</summary>
    public void SetActor(Actor assigned) => Actor = assigned;

    /// <summary>
    /// The next version: above everything issued or observed so far, and above <paramref name="above"/>. Its timestamp
    /// is even.
    /// </summary>
    public Version Stamp(Instant now, Version above)
    {
        _last = Math.Max(StampOf(now), (Math.Max(_last, above.Stamp) | 1) + 1);
        return new Version(_last, Actor.Value);
    }

    /// <summary>
    /// The next version for a write that may be acknowledged by so few replicas that a quorum misses it. Its timestamp
    /// is odd.
    /// </summary>
    public Version StampBelowQuorum(Instant now, Version above) => Stamp(now, above) with { Stamp = ++_last };

    /// <summary>
    /// Whether a timestamp may be from <see cref="StampBelowQuorum"/>. Before cluster level 10, any may be odd.
    /// </summary>
    public static bool IsBelowQuorum(ulong stamp) => (stamp & 1) == 1;

    /// <summary>
    /// Advances the clock past <paramref name="seen"/>. Timestamps above the valid range are ignored.
    /// </summary>
    public void Observe(Version seen)
    {
        if (seen.Stamp > _last && seen.Stamp <= Version.StampMax)
            _last = seen.Stamp;
    }

    private static ulong StampOf(Instant now) => (ulong)Math.Max(now.WallMs, 0) << Version.CounterBits;
}
