namespace Torc.Scripts.Values;

/// <summary>A Lua error, which propagates to the nearest <c>pcall</c>. Any Lua value can be thrown.</summary>
internal sealed class LuaError : Exception
{
    public LuaError(LuaValue value) => Value = value;

    public LuaError(string message, ErrorPosition position = ErrorPosition.Line)
        : base(message)
    {
        Value = LuaString.Constant(message);
        Position = position;
    }

    /// <summary>The out-of-memory message. It is preallocated, so raising it needs no script memory.</summary>
    public static LuaString OutOfMemoryText { get; } = LuaString.Constant("not enough memory");

    public LuaValue Value { get; }

    /// <summary>
    /// Whether the script has exceeded a limit that Redis does not have. No <c>pcall</c> catches such an error, because
    /// the script could then finish with only some of its work done.
    /// </summary>
    public bool IsLimit { get; init; }

    public static LuaError OutOfMemory() => new(OutOfMemoryText) { IsLimit = true };

    public ErrorPosition Position { get; }
}

/// <summary>Whether an error message is prefixed with the script's current line.</summary>
internal enum ErrorPosition : byte
{
    None,
    Line,

    /// <summary>
    /// Adds the line only if a script instruction caused the error directly, and not through a library function.
    /// </summary>
    LineUnlessInLibrary,
}
