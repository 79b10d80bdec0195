using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>
/// A local variable. If a closure captures it, its value is stored in a heap-allocated cell instead of directly in a
/// register.
/// </summary>
internal sealed class LocalVariable(LuaString name)
{
    public LuaString Name => name;

    public bool IsCaptured { get; set; }

    public int Register { get; set; } = -1;
}

/// <summary>
/// An upvalue, which refers either to a local variable of the enclosing function, or to one of that function's own
/// upvalues.
/// </summary>
internal readonly record struct Capture(LuaString Name, LocalVariable? Local, int OuterIndex);

/// <summary>Tracks the variables that are visible in a Lua function while it is parsed.</summary>
internal sealed class FunctionScope(FunctionScope? outer, int line)
{
    public const int LocalsMax = 200;
    public const int CapturesMax = 60;

    private readonly List<LocalVariable> _visible = [];

    public int Line => line;

    public List<LocalVariable> Parameters { get; } = [];

    public bool IsVararg { get; set; }

    /// <summary>Whether the body contains the expression <c>...</c>.</summary>
    public bool UsesVarargs { get; set; }

    public List<Capture> Captures { get; } = [];

    /// <summary>Opens a block, and returns the marker to pass to <see cref="CloseBlock"/>.</summary>
    public int OpenBlock() => _visible.Count;

    public void CloseBlock(int opened) => _visible.RemoveRange(opened, _visible.Count - opened);

    public void Declare(LocalVariable variable, Lexer lexer)
    {
        if (_visible.Count >= LocalsMax)
            throw LimitError("local variables", LocalsMax, lexer);
        _visible.Add(variable);
    }

    public Expression Resolve(LuaString name, int lineOfUse, Lexer lexer)
    {
        if (FindLocal(name) is { } local)
            return new LocalExpression(local) { Line = lineOfUse };
        int index = FindCapture(name, lexer);
        return index >= 0 ? new UpvalueExpression(index, name) { Line = lineOfUse } : new GlobalExpression(name) { Line = lineOfUse };
    }

    private LocalVariable? FindLocal(LuaString name) => _visible.FindLast(variable => ReferenceEquals(variable.Name, name));

    private int FindCapture(LuaString name, Lexer lexer)
    {
        int known = Captures.FindIndex(capture => ReferenceEquals(capture.Name, name));
        if (known >= 0 || outer is null)
            return known;
        LocalVariable? local = outer.FindLocal(name);
        int outerIndex = local is null ? outer.FindCapture(name, lexer) : -1;
        if (local is null && outerIndex < 0)
            return -1;
        if (Captures.Count >= CapturesMax)
            throw LimitError("upvalues", CapturesMax, lexer);
        local?.IsCaptured = true;
        Captures.Add(new Capture(name, local, outerIndex));
        return Captures.Count - 1;
    }

    private CompileError LimitError(string what, int limit, Lexer lexer) =>
        lexer.ErrorWithoutToken(line == 0 ? $"main function has more than {limit} {what}" : $"function at line {line} has more than {limit} {what}");
}
