using System.Runtime.CompilerServices;

namespace Torc.Core.Clocks;

/// <summary>
/// The version of a write. Versions are totally ordered by (timestamp, actor), which is also their order as 128-bit
/// numbers. <see cref="None"/> is below every issued version, and means "no write".
/// </summary>
/// <param name="Stamp">
/// The hybrid logical clock timestamp: 48 bits of Unix milliseconds followed by a 16-bit counter.
/// </param>
/// <param name="ActorValue">The <see cref="Actor"/> (node process) that issued the version, which breaks ties.</param>
public readonly record struct Version(ulong Stamp, ulong ActorValue) : IComparable<Version>
{
    public const int CounterBits = 16;

    /// <summary>
    /// The greatest timestamp that is accepted from a peer (the year 6429). The clock can advance past it without
    /// overflowing.
    /// </summary>
    public const ulong StampMax = long.MaxValue;

    public static Version None => default;

    public bool IsNone => Stamp == 0 && ActorValue == 0;

    /// <summary>Neither absent nor beyond <see cref="StampMax"/>.</summary>
    public bool IsValid => !IsNone && Stamp <= StampMax;

    public long WallMs => (long)(Stamp >> CounterBits);

    public Actor Actor => new(ActorValue);

    /// <summary>
    /// The immediate successor, which supersedes this version but no later write. No clock issues it, because actor
    /// values contain random bits. Any node may derive it, and all nodes that do so describe the same write.
    /// </summary>
    public Version Next => FromNumber(ToNumber() + 1);

    /// <summary>
    /// The version for a follow-up write by the same writer, derived without reading the clock. It is above
    /// <see cref="Next"/>, which any node may derive, and below every later version that a clock issues.
    /// </summary>
    public Version SecondSuccessor => FromNumber(ToNumber() + 2);

    public Unsigned128 ToNumber() => new(Stamp, ActorValue);

    public static Version FromNumber(Unsigned128 value) => new(value.High, value.Low);

    public static Version Max(Version left, Version right) => left < right ? right : left;

    public int CompareTo(Version other)
    {
        int order = Stamp.CompareTo(other.Stamp);
        return order != 0 ? order : ActorValue.CompareTo(other.ActorValue);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool operator <(Version left, Version right) =>
        left.Stamp < right.Stamp || (left.Stamp == right.Stamp && left.ActorValue < right.ActorValue);

    public static bool operator >(Version left, Version right) => right < left;

    public static bool operator <=(Version left, Version right) => !(right < left);

    public static bool operator >=(Version left, Version right) => !(left < right);

    public override string ToString() => $"{WallMs}.{Stamp & ((1UL << CounterBits) - 1)}@{Actor.NodeId}.{Actor.Incarnation:x}";
}
