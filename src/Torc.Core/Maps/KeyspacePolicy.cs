namespace Torc.Core.Maps;

/// <summary>What becomes of writes of one key that meet. Persisted and sent: the numbers are frozen.</summary>
public enum KeyspacePolicy : byte
{
    /// <summary>The last writer wins.</summary>
    Lww = 0,

    /// <summary>They do not meet: all operations on a key have one order, which is that of real time.</summary>
    Linearizable = 1,

    /// <summary>All are kept, until a writer that has seen them replaces them.</summary>
    Siblings = 2,

    /// <summary>Each data center orders its own writes. Between data centers, the later write wins.</summary>
    ActiveActive = 3,
}

/// <summary>Policies as users write them.</summary>
public static class KeyspacePolicies
{
    private static readonly string[] Names = ["lww", "linearizable", "siblings", "active-active"];

    public static string AllNames { get; } = string.Join(", ", Names);

    public static string NameOf(KeyspacePolicy policy) => Names[(int)policy];

    /// <summary>The lowest cluster level at which a database can have the policy.</summary>
    public static byte LevelOf(KeyspacePolicy policy) => policy switch
    {
        KeyspacePolicy.Lww => 0,
        KeyspacePolicy.ActiveActive => ClusterLevel.ActiveActive,
        _ => ClusterLevel.Policies,
    };

    /// <summary>Any letter case.</summary>
    public static bool TryParse(string name, out KeyspacePolicy policy)
    {
        int index = Array.FindIndex(Names, known => known.Equals(name, StringComparison.OrdinalIgnoreCase));
        policy = index < 0 ? default : (KeyspacePolicy)index;
        return index >= 0;
    }
}
