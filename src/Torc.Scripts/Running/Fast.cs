using System.Runtime.CompilerServices;
using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// The fast paths of Lua instructions, for operands that need no metamethod or conversion. Each returns true if it
/// executed the instruction, and otherwise changes nothing. A comparison jumps to the instruction's operand D if its
/// result equals the instruction's flag.
/// </summary>
internal static class Fast
{
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static ref readonly LuaValue Operand(Span<LuaValue> registers, LuaValue[] constants, int operand)
    {
        if (operand < Instruction.ConstantBit)
            return ref registers[operand];
        return ref constants[operand - Instruction.ConstantBit];
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Put(out LuaValue slot, in LuaValue value)
    {
        slot = value;
        return true;
    }

    public static bool Clear(Span<LuaValue> registers)
    {
        registers.Clear();
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static UpvalueCell CellOf(in LuaValue register) => (UpvalueCell)register.Object!;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Jump(bool isTaken, int to, ref int next)
    {
        if (isTaken)
            next = to;
        return true;
    }

    public static bool Index(object? target, in LuaValue key, ref LuaValue result)
    {
        if (target is not LuaTable table)
            return false;
        LuaValue value = table.Get(key);
        if (value.IsNil && table.Metatable is not null)
            return false;
        result = value;
        return true;
    }

    public static bool SetIndex(object? target, in LuaValue key, in LuaValue value) =>
        target is LuaTable { IsReadOnly: false } table && table.TryOverwrite(key, value);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Arithmetic(Op op, in LuaValue left, in LuaValue right, ref LuaValue result)
    {
        if (!left.IsNumber || !right.IsNumber)
            return false;
        LuaValue.SetNumber(ref result, op switch
        {
            Op.Add => left.Number + right.Number,
            Op.Subtract => left.Number - right.Number,
            Op.Multiply => left.Number * right.Number,
            _ => LuaArithmetic.Compute(op - Op.Add, left.Number, right.Number),
        });
        return true;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Equal(in Instruction instruction, in LuaValue left, in LuaValue right, ref int next)
    {
        bool isEqual = LuaValue.RawEquals(left, right);
        if (!isEqual && left.Object is LuaTable && right.Object is LuaTable)
            return false;
        return Jump(isEqual == instruction.Flag, instruction.D, ref next);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Less(in Instruction instruction, in LuaValue left, in LuaValue right, ref int next)
    {
        if (!left.IsNumber || !right.IsNumber)
            return false;
        bool isLess = instruction.Op == Op.Less ? left.Number < right.Number : left.Number <= right.Number;
        return Jump(isLess == instruction.Flag, instruction.D, ref next);
    }

    /// <summary>
    /// Advances a numeric for loop. Its four registers are the counter, the limit, the step and the visible loop
    /// variable.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static bool Loop(Span<LuaValue> loop, int body, ref int next)
    {
        double step = loop[2].Number, value = loop[0].Number + step, limit = loop[1].Number;
        if (step > 0 ? value <= limit : limit <= value)
        {
            LuaValue.SetNumber(ref loop[0], value);
            LuaValue.SetNumber(ref loop[3], value);
            next = body;
        }
        return true;
    }
}
