using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Executes Lua bytecode until a <see cref="Signal"/> stops it. Each instruction first tries a fast path, which never
/// calls a function or raises an error. Otherwise it goes through <see cref="SlowPath"/>, after which the registers are
/// reloaded, because the frame or the stack may have changed.
/// </summary>
internal sealed class Interpreter(LuaState state, Calls calls, SlowPath slow)
{
    public void Run()
    {
        while (state.Signal == Signal.None)
        {
            try
            {
                Step();
            }
            catch (LuaError error)
            {
                Raise(error);
            }
        }
    }

    /// <summary>Raises an error. An error that occurs while it is being handled replaces it.</summary>
    public void Raise(LuaError error)
    {
        for (LuaError? next = error; next is not null;)
        {
            try
            {
                calls.Raise(next);
                next = null;
            }
            catch (LuaError another)
            {
                next = another;
            }
        }
    }

    private void Step()
    {
        while (state.Signal == Signal.None)
        {
            ref Frame frame = ref state.Thread.CurrentFrame;
            Prototype prototype = frame.Closure!.Prototype;
            Span<LuaValue> registers = state.Thread.Stack.AsSpan(frame.Base, prototype.RegisterCount);
            if (!RunFast(ref frame, prototype, registers))
            {
                state.Signal = Signal.Pause;
                return;
            }
            slow.Execute(prototype.Code[frame.NextInstruction - 1], prototype, registers);
        }
    }

    /// <summary>
    /// Runs instructions until one needs the slow path. Returns false if the time slice ran out of steps first. As in
    /// Lua's source, r is the registers, k is the constants, and i is the instruction, with operands A to D. A cell is
    /// the heap box of a captured variable.
    /// </summary>
    private bool RunFast(ref Frame frame, Prototype prototype, Span<LuaValue> r)
    {
        ReadOnlySpan<Instruction> code = prototype.Code;
        LuaValue[] k = prototype.Constants;
        UpvalueCell[] cells = frame.Closure!.Cells;
        int next = frame.NextInstruction, steps = state.StepsLeft;
        bool isHandled = true;
        while (isHandled && --steps >= 0)
        {
            ref readonly Instruction i = ref code[next++];
            isHandled = i.Op switch
            {
                Op.Move => Fast.Put(out r[i.A], Fast.Operand(r, k, i.B)),
                Op.LoadConstant => Fast.Put(out r[i.A], k[i.D]),
                Op.LoadNil => Fast.Clear(r.Slice(i.A, i.B)),
                Op.GetCell => Fast.Put(out r[i.A], Fast.CellOf(r[i.B]).Value),
                Op.SetCell => Fast.Put(out Fast.CellOf(r[i.A]).Value, Fast.Operand(r, k, i.B)),
                Op.GetUpvalue => Fast.Put(out r[i.A], cells[i.B].Value),
                Op.SetUpvalue => Fast.Put(out cells[i.A].Value, Fast.Operand(r, k, i.B)),
                Op.GetGlobal => Fast.Index(state.Globals, k[i.D], ref r[i.A]),
                Op.Index => Fast.Index(Fast.Operand(r, k, i.B).Object, Fast.Operand(r, k, i.C), ref r[i.A]),
                Op.SetIndex => Fast.SetIndex(r[i.A].Object, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C)),
                >= Op.Add and <= Op.Power => Fast.Arithmetic(i.Op, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C), ref r[i.A]),
                Op.Not => Fast.Put(out r[i.A], !Fast.Operand(r, k, i.B).IsTrue),
                Op.Jump => Fast.Jump(true, i.D, ref next),
                Op.Test => Fast.Jump(Fast.Operand(r, k, i.B).IsTrue == i.Flag, i.D, ref next),
                Op.Equal => Fast.Equal(i, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C), ref next),
                Op.Less or Op.LessEqual => Fast.Less(i, Fast.Operand(r, k, i.B), Fast.Operand(r, k, i.C), ref next),
                Op.ForLoop => Fast.Loop(r.Slice(i.A, 4), i.D, ref next),
                Op.ForInTest => Fast.Jump(!(r[i.A + 2] = r[i.A + 3]).IsNil, i.D, ref next),
                _ => false,
            };
        }
        frame.NextInstruction = next;
        state.StepsLeft = isHandled ? steps + 1 : steps; // undo the last decrement if it ran no instruction
        return !isHandled;
    }
}
