namespace Torc.Scripts.Running;

/// <summary>
/// The result of loading a function library in one interpreter: its registered functions, or an error.
/// </summary>
internal sealed class LoadedLibrary
{
    public Dictionary<string, (ScriptFunction Description, LuaFunction Callback)> Functions { get; } = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>The error reply for the client.</summary>
    public string? Error { get; set; }
}
