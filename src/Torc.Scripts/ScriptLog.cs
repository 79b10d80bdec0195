namespace Torc.Scripts;

/// <summary>The levels of <c>redis.log</c>.</summary>
public enum ScriptLogLevel
{
    Debug,
    Verbose,
    Notice,
    Warning,
}

/// <summary>Receives a line that a script logs. The bytes are valid only during the call.</summary>
public delegate void ScriptLog(ScriptLogLevel level, ReadOnlySpan<byte> line);
