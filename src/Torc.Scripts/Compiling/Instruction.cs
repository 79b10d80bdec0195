using System.Runtime.InteropServices;

namespace Torc.Scripts.Compiling;

/// <summary>
/// The opcodes of the Lua interpreter. A, B and C are registers or counts. Lowercase <c>b</c> and <c>c</c> may be
/// either registers or constants (<see cref="Instruction.ConstantBit"/>). D is a jump target or an index. A cell is the
/// heap box of a local variable that a closure captures.
/// </summary>
internal enum Op : byte
{
    /// <summary>A = b</summary>
    Move,

    /// <summary>A … A + B - 1 = nil</summary>
    LoadNil,

    /// <summary>A = constant D</summary>
    LoadConstant,

    /// <summary>A = a new cell that contains A</summary>
    NewCell,

    /// <summary>A = value of the cell in B</summary>
    GetCell,

    /// <summary>Value of the cell in A = b</summary>
    SetCell,

    /// <summary>A = captured variable B</summary>
    GetUpvalue,

    /// <summary>Captured variable A = b</summary>
    SetUpvalue,

    /// <summary>A = globals[constant D]</summary>
    GetGlobal,

    /// <summary>globals[constant D] = b</summary>
    SetGlobal,

    /// <summary>A = b[c]</summary>
    Index,

    /// <summary>A[b] = c</summary>
    SetIndex,

    /// <summary>Prepares a method call: A + 1 = b, A = b[c]</summary>
    Self,

    /// <summary>A = {} with room for B items and C pairs</summary>
    NewTable,

    /// <summary>A[D], A[D + 1], … = the B registers after A or, if B is 0, all up to the stack top</summary>
    SetList,

    /// <summary>A = b + c. The next five opcodes have the same form</summary>
    Add,
    Subtract,
    Multiply,
    Divide,
    Modulo,
    Power,

    /// <summary>A = -b</summary>
    Negate,

    /// <summary>A = not b</summary>
    Not,

    /// <summary>A = #b</summary>
    Length,

    /// <summary>A = B .. … .. C</summary>
    Concat,

    /// <summary>Go to D</summary>
    Jump,

    /// <summary>Go to D if the truth value of b equals the flag</summary>
    Test,

    /// <summary>Go to D if (b == c) equals the flag. The next two opcodes have the same form</summary>
    Equal,
    Less,
    LessEqual,

    /// <summary>
    /// Calls A with the B - 1 arguments that follow it, and stores C - 1 results starting at A. If B or C is 0, the
    /// values extend to the stack top
    /// </summary>
    Call,

    /// <summary>Like Call, but replaces the caller's frame</summary>
    TailCall,

    /// <summary>Returns B - 1 values starting at A or, if B is 0, all up to the stack top</summary>
    Return,

    /// <summary>Checks start, limit and step in A, A + 1 and A + 2, and goes to D, the loop's end</summary>
    ForPrepare,

    /// <summary>Advances a numeric for loop, and goes to D, the body, if there is another iteration</summary>
    ForLoop,

    /// <summary>Calls the iterator in A, and stores C results starting at A + 3</summary>
    ForIn,

    /// <summary>Goes to D, the body, if A + 3 is not nil</summary>
    ForInTest,

    /// <summary>A = a closure of nested function D</summary>
    Closure,

    /// <summary>Copies B - 1 variable arguments, or all if B is 0, to the registers starting at A</summary>
    Vararg,

    /// <summary>A = the number of variable arguments</summary>
    VarargCount,
}

/// <summary>One bytecode instruction.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Instruction(Op Op, ushort A = 0, ushort B = 0, ushort C = 0, int D = 0, bool Flag = false)
{
    /// <summary>Marks an operand that is a constant.</summary>
    public const int ConstantBit = 0x8000;
}
