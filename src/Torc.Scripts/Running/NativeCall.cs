using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Gives a native library function access to its arguments, which are numbered from 1, and collects its results. Each
/// interpreter reuses one instance.
/// </summary>
internal sealed class NativeCall(LuaState state)
{
    private static readonly LuaString NilText = LuaString.Constant("nil");
    private static readonly LuaString NullText = LuaString.Constant("userdata: (nil)");
    private static readonly LuaString TrueText = LuaString.Constant("true");
    private static readonly LuaString FalseText = LuaString.Constant("false");

    /// <summary>The memory of a result that a function collects in a list, including spare capacity.</summary>
    public const int ListedResultBytes = 32;

    private const int ValuesMax = 8000;
    private const int BytesPerStep = 256;

    private int _first;
    private int _results;

    public LuaState State => state;

    public Heap Heap => state.Heap;

    /// <summary>The number of arguments.</summary>
    public int Count { get; private set; }

    /// <summary>The stack index of the first result after <see cref="Run"/>.</summary>
    public int ResultsAt => _first + Count;

    public LuaValue this[int argument] => argument <= Count ? state.Thread.Stack[_first + argument - 1] : default;

    public ReadOnlySpan<LuaValue> Arguments => state.Thread.Stack.AsSpan(_first, Count);

    public int Run(NativeBody body, int first, int count)
    {
        _first = first;
        Count = count;
        _results = 0;
        state.Thread.EnsureStack(first + count + 4);
        return body(this);
    }

    /// <summary>Appends a result.</summary>
    public void Push(in LuaValue value)
    {
        LuaValue pushed = value; // copy it, because the stack may be reallocated
        int at = ResultsAt + _results++;
        state.Thread.EnsureStack(at + 1);
        state.Thread.Stack[at] = pushed;
    }

    public int Return() => _results;

    public int Return(in LuaValue value)
    {
        Push(value);
        return _results;
    }

    public int Return(in LuaValue first, in LuaValue second)
    {
        Push(first);
        Push(second);
        return _results;
    }

    /// <summary>Throws if the arguments and results would exceed Lua 5.1's stack limit for a C function.</summary>
    public void CheckStackRoom(int results, string message)
    {
        if (results + Count > ValuesMax)
            throw new LuaError($"stack overflow ({message})");
    }

    /// <summary>Charges the script extra steps for expensive work.</summary>
    public void ChargeCpuSteps(long steps) => state.Heap.ChargeCpuSteps(steps);

    public LuaTable Table(int argument) => this[argument].Table ?? throw TypeError(argument, "table");

    /// <summary>Returns a table argument, and throws if the table is read-only.</summary>
    public LuaTable WritableTable(int argument)
    {
        LuaTable table = Table(argument);
        return table.IsReadOnly ? throw new LuaError("Attempt to modify a readonly table", ErrorPosition.None) : table;
    }

    /// <summary>Returns a string argument. A number is converted to a string.</summary>
    public LuaString Text(int argument) => TextOrNull(argument) ?? throw TypeError(argument, "string");

    public LuaString? TextOrNull(int argument)
    {
        LuaValue value = this[argument];
        if (value.Object is not LuaString text)
            return value.IsNumber ? NumberText.ToText(value.Number, Heap) : null;
        if (text.Length >= BytesPerStep)
            ChargeCpuSteps(text.Length / BytesPerStep); // charge for reading the string
        return text;
    }

    public double Number(int argument) =>
        NumberText.TryConvert(this[argument], Heap, out double number) ? number : throw TypeError(argument, "number");

    public double Number(int argument, double defaultValue) => this[argument].IsNil ? defaultValue : Number(argument);

    public int Integer(int argument) => (int)Math.Clamp(LuaArithmetic.ToInt64(Number(argument)), int.MinValue, int.MaxValue);

    public int Integer(int argument, int defaultValue) => this[argument].IsNil ? defaultValue : Integer(argument);

    public LuaFunction Function(int argument) => this[argument].Object as LuaFunction ?? throw TypeError(argument, "function");

    public LuaThread Thread(int argument, int count)
    {
        LuaValue value = state.Thread.Stack[argument];
        return count > 0 && value.Object is LuaThread thread ? thread : throw ArgumentError(1, "coroutine expected");
    }

    public LuaValue RequireArgument(int argument) => argument <= Count ? this[argument] : throw ArgumentError(argument, "value expected");

    public LuaString ToText(in LuaValue value) => Describe(value, Heap);

    /// <summary>Returns the result of <c>tostring</c> for a value without a <c>__tostring</c> metamethod.</summary>
    public static LuaString Describe(in LuaValue value, Heap heap) => value.Object switch
    {
        LuaString text => text,
        null => NilText,
        LuaUserdata => NullText,
        // Lua prints an address, so derive a plausible and deterministic one from the object's ID.
        LuaObject other => heap.NewString($"{value.TypeName}: 0x{0x7f00_0000_0000 + other.Identity * 64UL:x}"),
        _ => value.IsNumber ? NumberText.ToText(value.Number, heap) : value.IsTrue ? TrueText : FalseText,
    };

    public LuaError TypeError(int argument, string expected) =>
        ArgumentError(argument, $"{expected} expected, got {(argument <= Count ? this[argument].TypeName : "no value")}");

    public LuaError ArgumentError(int argument, string message)
    {
        OperandName? name = state.OperandNameOf(0);
        if (name is not { Kind: "method" } method)
            return new LuaError($"bad argument #{argument} to '{name?.Name ?? "?"}' ({message})");
        return argument == 1
            ? new LuaError($"calling '{method.Name}' on bad self ({message})")
            : new LuaError($"bad argument #{argument - 1} to '{method.Name}' ({message})");
    }
}
