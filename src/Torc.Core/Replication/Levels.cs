using System.Runtime.CompilerServices;

namespace Torc.Core.Replication;

/// <summary>The quorum arithmetic and the user-facing names of the consistency levels.</summary>
public static class Levels
{
    private static readonly string[] Names = ["ONE", "TWO", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"];

    /// <summary>All names, for messages: "ONE, TWO, …".</summary>
    public static string AllNames { get; } = string.Join(", ", Names);

    /// <summary>
    /// Returns how many of <paramref name="replicas"/> replicas the level requires, which is never more than exist.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int Required(ConsistencyLevel level, int replicas)
    {
        Check.That(replicas > 0);
        return level switch
        {
            ConsistencyLevel.One or ConsistencyLevel.LocalOne => 1,
            ConsistencyLevel.Two => Math.Min(2, replicas),
            ConsistencyLevel.All => replicas,
            _ => replicas / 2 + 1,
        };
    }

    /// <summary>
    /// Returns the largest number of replicas that a quorum can leave out. Any larger set of replicas intersects every
    /// quorum.
    /// </summary>
    public static int LeftOutByQuorum(int replicas) => replicas == 0 ? 0 : replicas - Required(ConsistencyLevel.Quorum, replicas);

    /// <summary>
    /// Whether the level is restricted to the data center of the client's node, so that only replicas there may
    /// coordinate the request and count toward the level.
    /// </summary>
    public static bool IsLocal(ConsistencyLevel level) => level is ConsistencyLevel.LocalOne or ConsistencyLevel.LocalQuorum;

    /// <summary>Raises a level below quorum to QUORUM, or to LOCAL_QUORUM if the level is local.</summary>
    public static ConsistencyLevel AtLeastQuorum(ConsistencyLevel level) => level switch
    {
        ConsistencyLevel.One or ConsistencyLevel.Two => ConsistencyLevel.Quorum,
        ConsistencyLevel.LocalOne => ConsistencyLevel.LocalQuorum,
        _ => level,
    };

    /// <summary>Raises a level that is below quorum, or local to one data center, to QUORUM.</summary>
    public static ConsistencyLevel AtLeastGlobalQuorum(ConsistencyLevel level) =>
        level is ConsistencyLevel.All or ConsistencyLevel.EachQuorum ? level : ConsistencyLevel.Quorum;

    public static string NameOf(ConsistencyLevel level) => Names[(int)level];

    /// <summary>Parses a level name, ignoring case. Returns false if the name is unknown.</summary>
    public static bool TryParse(string name, out ConsistencyLevel level)
    {
        int index = Array.FindIndex(Names, known => known.Equals(name, StringComparison.OrdinalIgnoreCase));
        level = index < 0 ? default : (ConsistencyLevel)index;
        return index >= 0;
    }

    public static int Count => Names.Length;

    public static bool IsKnown(byte level) => level < Names.Length;
}
