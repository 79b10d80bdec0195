using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Implements Lua's <c>..</c> operator on a range of registers, from right to left. Adjacent strings and numbers are
/// joined in one allocation, and other values use the <c>__concat</c> metamethod.
/// </summary>
internal sealed class Concatenation(LuaState state, Operators operators)
{
    private const int BytesPerStep = 64;

    public void Run(int first, int last, int result)
    {
        LuaThread thread = state.Thread;
        while (last > first)
        {
            int start = last;
            long length = 0;
            while (start >= first && TryMakeText(ref thread.Stack[start], ref length))
                start--;
            start++;
            if (start >= last) // at least one of the last two is neither a string nor a number
            {
                CallHandler(first, last);
                return;
            }
            thread.Stack[start] = Join(thread.Stack.AsSpan(start, last - start + 1), length);
            last = start;
        }
        thread.Stack[result] = thread.Stack[first];
    }

    private void CallHandler(int first, int last)
    {
        LuaThread thread = state.Thread;
        LuaValue left = thread.Stack[last - 1], right = thread.Stack[last], handler = operators.Metamethod(left, MetaNames.Concat);
        if (handler.IsNil)
            handler = operators.Metamethod(right, MetaNames.Concat);
        if (handler.IsNil)
            throw left.Text is not null || left.IsNumber
                ? state.TypeError("concatenate", right, last - first)
                : state.TypeError("concatenate", left, last - 1 - first);
        operators.CallHandler(handler, left, right, new Destination(last - 1, 1, Delivery.Concatenation));
    }

    private bool TryMakeText(ref LuaValue value, ref long length)
    {
        if (value.IsNumber)
            value = NumberText.ToText(value.Number, state.Heap);
        if (value.Object is not LuaString text)
            return false;
        length += text.Length;
        return true;
    }

    private LuaString Join(ReadOnlySpan<LuaValue> parts, long length)
    {
        state.Heap.ChargeMemory(length + LuaString.OverheadBytes);
        if (length > Array.MaxLength)
            throw new LuaError("string length overflow");
        state.StepsLeft -= (int)(length / BytesPerStep);
        byte[] joined = GC.AllocateUninitializedArray<byte>((int)length);
        int at = 0;
        foreach (ref readonly LuaValue part in parts)
        {
            ReadOnlySpan<byte> bytes = ((LuaString)part.Object!).Bytes;
            bytes.CopyTo(joined.AsSpan(at));
            at += bytes.Length;
        }
        return Heap.WrapAsString(joined);
    }
}
