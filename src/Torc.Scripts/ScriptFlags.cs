namespace Torc.Scripts;

/// <summary>The flags that a script declares in its shebang line, or a function when it is registered.</summary>
[Flags]
public enum ScriptFlags
{
    None = 0,
    NoWrites = 1,
    AllowOutOfMemory = 2,
    AllowStale = 4,
    NoCluster = 8,
    AllowCrossSlotKeys = 16,
}

/// <summary>Converts script flags to and from their names.</summary>
public static class ScriptFlagNames
{
    private static readonly (string Name, ScriptFlags Flag)[] Names =
    [
        ("no-writes", ScriptFlags.NoWrites),
        ("allow-oom", ScriptFlags.AllowOutOfMemory),
        ("allow-stale", ScriptFlags.AllowStale),
        ("no-cluster", ScriptFlags.NoCluster),
        ("allow-cross-slot-keys", ScriptFlags.AllowCrossSlotKeys),
    ];

    public static bool TryParse(string name, out ScriptFlags flag)
    {
        flag = Array.Find(Names, entry => entry.Name.Equals(name, StringComparison.OrdinalIgnoreCase)).Flag;
        return flag != ScriptFlags.None;
    }

    /// <summary>The names of all flags that are set, in the order in which Redis lists them.</summary>
    public static IEnumerable<string> Of(ScriptFlags flags) => Names.Where(entry => (flags & entry.Flag) != 0).Select(entry => entry.Name);
}
