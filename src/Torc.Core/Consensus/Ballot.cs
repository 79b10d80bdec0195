using Torc.Core.Clocks;

namespace Torc.Core.Consensus;

/// <summary>A Paxos ballot number. Ballots are totally ordered, and each attempt has a unique one.</summary>
/// <remarks>
/// The proposer is an <see cref="Actor"/>, which changes at every restart. A restarted node has forgotten its rounds,
/// and must not count replies to its earlier attempts.
/// </remarks>
public readonly record struct Ballot(ulong Round, Actor Proposer) : IComparable<Ballot>
{
    /// <summary>Lower than every real ballot.</summary>
    public static Ballot None => default;

    public int CompareTo(Ballot other) =>
        Round != other.Round ? Round.CompareTo(other.Round) : Proposer.Value.CompareTo(other.Proposer.Value);

    public static bool operator <(Ballot left, Ballot right) => left.CompareTo(right) < 0;

    public static bool operator >(Ballot left, Ballot right) => left.CompareTo(right) > 0;

    public static bool operator <=(Ballot left, Ballot right) => left.CompareTo(right) <= 0;

    public static bool operator >=(Ballot left, Ballot right) => left.CompareTo(right) >= 0;
}
