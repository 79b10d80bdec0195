using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Executes the Lua instructions that call functions, allocate memory or may raise errors. As in Lua's source, r is the
/// registers, k is the constants, and i is the instruction, whose operands A to D are described at <see cref="Op"/>. A
/// count operand of 0 means all values up to the stack top.
/// </summary>
internal sealed class SlowPath(LuaState state, Calls calls, Operators operators)
{
    /// <summary>
    /// A built-in iterator: Next for <c>pairs</c>, and IpairsNext for <c>ipairs</c>. A for loop recognizes it, and
    /// iterates without a call.
    /// </summary>
    public NativeFunction? Next { get; set; }

    /// <inheritdoc cref="Next"/>
    public NativeFunction? IpairsNext { get; set; }

    public void Execute(in Instruction i, Prototype prototype, Span<LuaValue> r)
    {
        LuaThread thread = state.Thread;
        int start = thread.CurrentFrame.Base, a = start + i.A;
        LuaValue[] k = prototype.Constants;
        state.Heap.BytesBeforeCall = state.Heap.Bytes;
        switch (i.Op)
        {
            case Op.Call:
                calls.Call(a, i.B == 0 ? thread.TakeTop() - a - 1 : i.B - 1, new Destination(a, i.C - 1));
                break;
            case Op.TailCall:
                calls.TailCall(a, i.B == 0 ? thread.TakeTop() - a - 1 : i.B - 1);
                break;
            case Op.Return:
                calls.Return(a, i.B == 0 ? thread.TakeTop() - a : i.B - 1);
                break;
            case Op.GetGlobal:
                operators.Index(state.Globals, k[i.D], a);
                break;
            case Op.SetGlobal:
                operators.SetIndex(state.Globals, k[i.D], Fast.Operand(r, k, i.B));
                break;
            case Op.Index:
                operators.Index(Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C), a);
                break;
            case Op.SetIndex:
                operators.SetIndex(r[i.A], Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C));
                break;
            case Op.Self:
                r[i.A + 1] = Fast.Operand(r, k, i.B);
                operators.Index(r[i.A + 1], Fast.Operand(r, k, i.C), a);
                break;
            case >= Op.Add and <= Op.Power:
                operators.Arithmetic(i.Op - Op.Add, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C), a);
                break;
            case Op.Negate:
                operators.Negate(Fast.Operand(r, k, i.B), a);
                break;
            case Op.Length:
                operators.Length(Fast.Operand(r, k, i.B), a);
                break;
            case Op.Concat:
                operators.Concat(i);
                break;
            case Op.Equal or Op.Less or Op.LessEqual:
                operators.Compare(i, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C));
                break;
            case Op.ForIn:
                StepIterator(i, r, a);
                break;
            default:
                Create(i, prototype, r);
                break;
        }
    }

    private void Create(in Instruction i, Prototype prototype, Span<LuaValue> r)
    {
        switch (i.Op)
        {
            case Op.NewCell:
                state.Heap.ChargeMemory(UpvalueCell.Bytes);
                r[i.A] = new LuaValue(new UpvalueCell(r[i.A]));
                break;
            case Op.NewTable:
                r[i.A] = new LuaTable(state.Heap, i.B, i.C);
                break;
            case Op.SetList:
                SetList(i, (LuaTable)r[i.A].Object!);
                break;
            case Op.Closure:
                r[i.A] = NewClosure(prototype.Functions[i.D], r);
                break;
            case Op.Vararg:
                CopyVarargs(i);
                break;
            case Op.VarargCount:
                r[i.A] = state.Thread.CurrentFrame.VarargCount;
                break;
            case Op.ForPrepare:
                PrepareLoop(r.Slice(i.A, 3));
                state.Thread.CurrentFrame.NextInstruction = i.D;
                break;
            default:
                throw new InvalidOperationException($"no such instruction: {i.Op}");
        }
    }

    private void SetList(in Instruction i, LuaTable table)
    {
        LuaThread thread = state.Thread;
        int first = thread.CurrentFrame.Base + i.A + 1, count = i.B == 0 ? thread.TakeTop() - first : i.B;
        table.ResizeArray(i.D + count - 1);
        for (int at = 0; at < count; at++)
            table[i.D + at] = thread.Stack[first + at];
        state.StepsLeft -= count;
    }

    private LuaClosure NewClosure(Prototype prototype, Span<LuaValue> r)
    {
        var closure = new LuaClosure(state.Heap, prototype);
        UpvalueCell[] outer = state.Thread.CurrentFrame.Closure!.Cells;
        for (int at = 0; at < closure.Cells.Length; at++)
        {
            CaptureSource source = prototype.Captures[at];
            closure.Cells[at] = source.IsRegister ? Fast.CellOf(r[source.Index]) : outer[source.Index];
        }
        return closure;
    }

    private void CopyVarargs(in Instruction i)
    {
        LuaThread thread = state.Thread;
        ref Frame frame = ref thread.CurrentFrame;
        int start = frame.Base, count = frame.VarargCount;
        thread.EnsureStack(start + i.A + count + 1);
        calls.Deliver(thread.Stack.AsSpan(start - count, count), new Destination(start + i.A, i.B - 1));
    }

    private void PrepareLoop(Span<LuaValue> loop)
    {
        ReadOnlySpan<string> names = ["initial value", "limit", "step"];
        for (int part = 0; part < 3; part++)
        {
            if (!NumberText.TryConvert(loop[part], state.Heap, out double number))
                throw new LuaError($"'for' {names[part]} must be a number");
            loop[part] = number;
        }
        loop[0] = loop[0].Number - loop[2].Number; // the first ForLoop adds the step back
    }

    private void StepIterator(in Instruction i, Span<LuaValue> r, int a)
    {
        // Registers 0 to 2 hold the iterator, its state and the control variable. The loop variables follow.
        Span<LuaValue> loop = r.Slice(i.A, 3 + Math.Max(i.C, (ushort)3));
        object? iterator = loop[0].Object;
        if (iterator is not null && loop[1].Object is LuaTable table)
        {
            if (ReferenceEquals(iterator, Next))
            {
                loop[5..].Clear();
                table.Next(loop[2], out loop[3], out loop[4]);
                return;
            }
            if (ReferenceEquals(iterator, IpairsNext) && loop[2].IsNumber)
            {
                loop[5..].Clear();
                int index = (int)loop[2].Number + 1;
                loop[4] = table[index];
                loop[3] = loop[4].IsNil ? LuaValue.Nil : index;
                return;
            }
        }
        loop[..3].CopyTo(loop[3..]);
        calls.Call(a + 3, 2, new Destination(a + 3, i.C));
    }
}
