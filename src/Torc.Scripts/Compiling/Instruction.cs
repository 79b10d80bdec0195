using System.Runtime.InteropServices;

namespace Torc.Scripts.Compiling;

/// <summary>
/// What an instruction does. A, B and C are registers; <c>b</c> and <c>c</c> are operands, which may be constants
/// (<see cref="Instruction.ConstantBit"/>); D is a place in the code or an index.
/// </summary>
internal enum Op : byte
{
    /// <summary>A = b</summary>
    Move,

    /// <summary>A … A + B - 1 = nil</summary>
    LoadNil,

    /// <summary>A = constant D</summary>
    LoadConstant,

    /// <summary>A = new cell of A</summary>
    NewCell,

    /// <summary>A = value of the cell in B</summary>
    GetCell,

    /// <summary>Value of the cell in A = b</summary>
    SetCell,

    /// <summary>A = captured variable B</summary>
    GetShared,

    /// <summary>Captured variable A = b</summary>
    SetShared,

    /// <summary>A = global of the name in constant D</summary>
    GetGlobal,

    /// <summary>Global of the name in constant D = b</summary>
    SetGlobal,

    /// <summary>A = b[c]</summary>
    Index,

    /// <summary>A[b] = c</summary>
    SetIndex,

    /// <summary>A + 1 = b, A = b[c]</summary>
    Self,

    /// <summary>A = {} with room for B items and C pairs</summary>
    NewTable,

    /// <summary>A[D], A[D + 1], … = B values behind A; B = 0: all up to the top</summary>
    SetList,

    /// <summary>A = b + c, and so on</summary>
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

    /// <summary>Go to D if b is true, or is not, as the flag says</summary>
    Test,

    /// <summary>Go to D if b == c is what the flag says</summary>
    Equal,
    Less,
    LessEqual,

    /// <summary>Calls A with B - 1 arguments behind it for C - 1 results from A on; 0: all up to the top</summary>
    Call,

    /// <summary>As a call, in place of the caller</summary>
    TailCall,

    /// <summary>Returns B - 1 values from A on; 0: all up to the top</summary>
    Return,

    /// <summary>Checks start, limit and step in A, A + 1 and A + 2, and goes to D, the loop's end</summary>
    ForPrepare,

    /// <summary>Steps; goes to D, the body, if there is another round</summary>
    ForLoop,

    /// <summary>A + 3 … = C results of the iterator A</summary>
    ForIn,

    /// <summary>Goes to D, the body, if A + 3 is not nil</summary>
    ForInTest,

    /// <summary>A = function D</summary>
    Closure,

    /// <summary>A … = B - 1 of the variable arguments; 0: all</summary>
    Vararg,

    /// <summary>A = the number of variable arguments</summary>
    VarargCount,
}

/// <summary>One step of compiled code.</summary>
[StructLayout(LayoutKind.Sequential, Pack = 4)]
internal readonly record struct Instruction(Op Op, ushort A = 0, ushort B = 0, ushort C = 0, int D = 0, bool Flag = false)
{
    /// <summary>Marks an operand that is a constant.</summary>
    public const int ConstantBit = 0x8000;
}
