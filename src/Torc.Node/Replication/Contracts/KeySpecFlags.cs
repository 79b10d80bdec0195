namespace Torc.Node.Replication.Contracts;

/// <summary>The flags of Redis key specifications ("RW", "access"), which COMMAND reports and ACLs check.</summary>
internal static class KeySpecFlags
{
    /// <summary>Prefixes the flags of keys that have no fixed position among the arguments.</summary>
    public const char UnknownPosition = '?';

    /// <summary>Returns the flags that a command declares for its key with the given index.</summary>
    public static string[] Declared(CommandSpec spec, int index = 0)
    {
        if (spec.KeySpecFlags.Count > 0)
            return spec.KeySpecFlags[Math.Min(index, spec.KeySpecFlags.Count - 1)].Split(' ');
        if (!spec.IsWrite)
            return ["RO", "access"];
        return spec.Kind == CommandKind.ReadModifyWrite ? ["RW", "access", "update"] : ["OW", "update"];
    }

    /// <summary>
    /// Returns the flags for a key of an actual call. A key that an option names, such as the destination of SORT, uses
    /// the last declared entry.
    /// </summary>
    public static string[] OfKey(CommandSpec spec, int index) =>
        Declared(spec, index) is [not [UnknownPosition], ..] flags ? flags : Declared(spec, int.MaxValue)[1..];
}
