using Torc.Scripts.Values;

namespace Torc.Scripts.Compiling;

/// <summary>
/// A compiled Lua function. Its code is immutable, so interpreters on different threads can share it.
/// </summary>
internal sealed class Prototype
{
    public required Instruction[] Code { get; init; }

    public required LuaValue[] Constants { get; init; }

    public required Prototype[] Functions { get; init; }

    /// <summary>Where a new closure finds its captured variables.</summary>
    public required CaptureSource[] Captures { get; init; }

    /// <summary>The line of each instruction.</summary>
    public required int[] Lines { get; init; }

    /// <summary>The source names of operands, for error messages, in instruction order.</summary>
    public required OperandName[] Names { get; init; }

    public required int ParameterCount { get; init; }

    public required bool IsVararg { get; init; }

    public required int RegisterCount { get; init; }

    /// <summary>
    /// The chunk name for error messages. It is empty for built-in functions, whose lines are never reported.
    /// </summary>
    public required string ChunkName { get; init; }

    /// <summary>The estimated memory of the code, its constants and its nested functions.</summary>
    public required long Bytes { get; init; }

    /// <summary>
    /// The memory accounting pass that last counted this code, as for a <see cref="LuaObject"/>. Only code that a
    /// script compiled at run time is counted, and such code is never shared between interpreters.
    /// </summary>
    public int MarkEpoch { get; set; } = Heap.ExemptFromAccounting;

    /// <summary>Makes this code and its nested functions count toward the script's memory limit.</summary>
    public void EnableAccounting()
    {
        MarkEpoch = 0;
        foreach (Prototype inner in Functions)
            inner.EnableAccounting();
    }

    /// <summary>The name of an instruction's operand, for example <c>local 'x'</c>; null when it has none.</summary>
    public OperandName? NameOf(int instruction, int operand)
    {
        foreach (OperandName name in Names)
        {
            if (name.Instruction == instruction && name.Operand == operand)
                return name;
        }
        return null;
    }
}

/// <summary>
/// The source of an upvalue: a register of the function that creates the closure, or one of that function's own
/// upvalues.
/// </summary>
internal readonly record struct CaptureSource(bool IsRegister, int Index);

/// <summary>
/// Describes an instruction's operand in error messages, with a kind such as <c>global</c> and a name.
/// </summary>
internal readonly record struct OperandName(int Instruction, int Operand, string Kind, string Name);
