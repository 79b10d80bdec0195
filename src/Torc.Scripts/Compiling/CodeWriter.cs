using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>Collects the bytecode of one Lua function, and allocates its registers in stack order.</summary>
internal sealed class CodeWriter(FunctionExpression function, string chunk)
{
    private const int RegistersMax = 250;

    private readonly List<Instruction> _code = [];
    private readonly List<int> _lines = [];
    private readonly List<LuaValue> _constants = [];
    private readonly Dictionary<(object?, double), int> _constantIndexes = [];
    private readonly List<OperandName> _names = [];
    private readonly List<Prototype> _functions = [];
    private int _registers = 2;

    public string Chunk => chunk;

    /// <summary>The next free register.</summary>
    public int FirstFreeRegister { get; private set; }

    /// <summary>The number of registers, starting at 0, that hold local variables.</summary>
    public int LocalCount { get; set; }

    /// <summary>The source line of the next instruction.</summary>
    public int Line { get; set; }

    /// <summary>The index of the next instruction.</summary>
    public int NextInstruction => _code.Count;

    /// <summary>Allocates consecutive registers, and returns the first.</summary>
    public int Reserve(int count = 1)
    {
        int first = FirstFreeRegister;
        FirstFreeRegister += count;
        _registers = Math.Max(_registers, FirstFreeRegister + 1);
        return FirstFreeRegister <= RegistersMax ? first : throw new CompileError($"{chunk}:{Line}: function or expression too complex");
    }

    /// <summary>Frees <paramref name="first"/> and all higher registers.</summary>
    public void Release(int first) => FirstFreeRegister = first;

    public int Emit(Op op, int a = 0, int b = 0, int c = 0, int d = 0, bool flag = false)
    {
        _code.Add(new Instruction(op, (ushort)a, (ushort)b, (ushort)c, d, flag));
        _lines.Add(Line);
        return _code.Count - 1;
    }

    /// <summary>Sets a jump's target to the next instruction.</summary>
    public void PatchJump(int jump) => PatchJump(jump, NextInstruction);

    /// <summary>Sets a jump's target, which is the instruction's operand D.</summary>
    public void PatchJump(int jump, int target) => _code[jump] = _code[jump] with { D = target };

    public void PatchJump(List<int> jumps)
    {
        foreach (int jump in jumps)
            PatchJump(jump);
    }

    /// <summary>Records the source name of an operand of the last instruction, for runtime error messages.</summary>
    public void NameOperand(int operand, Expression expression)
    {
        (string Kind, LuaString Name)? name = expression switch
        {
            LocalExpression local => ("local", local.Variable.Name),
            UpvalueExpression upvalue => ("upvalue", upvalue.Name),
            GlobalExpression global => ("global", global.Name),
            IndexExpression { Key: ConstantExpression { Value.Text: { } key } } => ("field", key),
            IndexExpression => ("field", LuaString.Constant("?")),
            _ => null,
        };
        if (name is { } known)
            NameOperand(operand, known.Kind, known.Name);
    }

    public void NameOperand(int operand, string kind, LuaString name) => _names.Add(new OperandName(NextInstruction - 1, operand, kind, name.ToString()));

    public int AddConstant(in LuaValue value)
    {
        (object?, double) key = (value.Object ?? this, value.IsNumber ? value.Number : 0);
        // Negative zero equals zero, so it needs a different key to get its own constant.
        if (value.IsNumber && value.Number == 0 && double.IsNegative(value.Number))
            key = (value.Object, double.NaN);
        if (_constantIndexes.TryGetValue(key, out int index))
            return index;
        _constants.Add(value);
        return _constantIndexes[key] = _constants.Count - 1;
    }

    public int AddFunction(Prototype inner)
    {
        _functions.Add(inner);
        return _functions.Count - 1;
    }

    public Prototype Finish() => new()
    {
        // A memory estimate, from the approximate sizes of an instruction, an operand name and a constant.
        Bytes = _code.Count * 24L + _names.Count * 80L
            + _constants.Sum(item => 16 + (item.Text is { } text ? text.Length + LuaString.OverheadBytes : 0))
            + _functions.Sum(item => item.Bytes),
        Code = [.. _code],
        Lines = [.. _lines],
        Constants = [.. _constants],
        Functions = [.. _functions],
        Names = [.. _names],
        Captures = [.. function.Scope.Captures.Select(capture => new CaptureSource(capture.Local is not null, capture.Local?.Register ?? capture.OuterIndex))],
        ParameterCount = function.Scope.Parameters.Count,
        IsVararg = function.Scope.IsVararg,
        // Includes a few spare registers.
        RegisterCount = _registers + 3,
        ChunkName = chunk,
    };
}
