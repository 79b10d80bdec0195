namespace Torc.Core.Maps;

/// <summary>
/// A database's conflict policy, which decides the outcome of concurrent writes to a key. The numbers are persisted and
/// sent to peers, so they must not change.
/// </summary>
public enum KeyspacePolicy : byte
{
    /// <summary>The last writer wins.</summary>
    Lww = 0,

    /// <summary>All operations on a key take effect in a single order that is consistent with real time.</summary>
    Linearizable = 1,

    /// <summary>Concurrent values are all kept, until a writer that has seen them replaces them.</summary>
    Siblings = 2,

    /// <summary>Each data center orders its own writes. Between data centers, the later write wins.</summary>
    ActiveActive = 3,
}

/// <summary>The names of the conflict policies in commands and settings.</summary>
public static class KeyspacePolicies
{
    private static readonly string[] Names = ["lww", "linearizable", "siblings", "active-active"];

    public static string AllNames { get; } = string.Join(", ", Names);

    public static string NameOf(KeyspacePolicy policy) => Names[(int)policy];

    /// <summary>The lowest cluster level at which a database can have the policy.</summary>
    public static byte MinClusterLevelOf(KeyspacePolicy policy) => policy switch
    {
        KeyspacePolicy.Lww => 0,
        KeyspacePolicy.ActiveActive => ClusterLevel.ActiveActive,
        _ => ClusterLevel.ConflictPolicies,
    };

    /// <summary>Parses a policy name, ignoring case.</summary>
    public static bool TryParse(string name, out KeyspacePolicy policy)
    {
        int index = Array.FindIndex(Names, known => known.Equals(name, StringComparison.OrdinalIgnoreCase));
        policy = index < 0 ? default : (KeyspacePolicy)index;
        return index >= 0;
    }
}
