using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>The full semantics of Lua's operators, including type conversions, metamethods and errors.</summary>
internal sealed class Operators
{
    private const int IndexChainMax = 100;
    private const int BytesPerStep = 256;

    private readonly LuaState _state;
    private readonly Concatenation _concatenation;

    public Operators(LuaState state)
    {
        _state = state;
        Calls = new Calls(state, this);
        _concatenation = new Concatenation(state, this);
    }

    public Calls Calls { get; }

    /// <summary>Calls the top-level function of a script run.</summary>
    public void CallMain(LuaFunction function, ReadOnlySpan<LuaValue> arguments)
    {
        LuaThread thread = _state.Thread;
        thread.EnsureStack(arguments.Length + 1);
        thread.Stack[0] = function;
        arguments.CopyTo(thread.Stack.AsSpan(1));
        Calls.Call(0, arguments.Length, new Destination(0, 1));
    }

    public LuaValue Metamethod(in LuaValue value, LuaString name)
    {
        LuaTable? metatable = value.Object is LuaTable table ? table.Metatable : value.Object is LuaString ? _state.StringMetatable : null;
        return metatable is null ? default : metatable[name];
    }

    public void Index(LuaValue target, in LuaValue key, int result)
    {
        for (int links = 0; links < IndexChainMax; links++)
        {
            LuaValue handler;
            if (target.Object is LuaTable table)
            {
                LuaValue value = table.Get(key);
                handler = value.IsNil && table.Metatable is { } metatable ? metatable[MetaNames.Index] : default;
                if (handler.IsNil)
                {
                    _state.Thread.Stack[result] = value;
                    return;
                }
            }
            else
            {
                handler = Metamethod(target, MetaNames.Index);
                if (handler.IsNil)
                    throw _state.TypeError("index", target, 0);
            }
            if (handler.Object is LuaFunction)
            {
                CallHandler(handler, target, key, new Destination(result, 1));
                return;
            }
            target = handler;
        }
        throw new LuaError("loop in gettable");
    }

    public void SetIndex(LuaValue target, in LuaValue key, in LuaValue value)
    {
        for (int links = 0; links < IndexChainMax; links++)
        {
            LuaValue handler;
            if (target.Object is LuaTable table)
            {
                if (table.IsReadOnly)
                    throw new LuaError("Attempt to modify a readonly table");
                handler = table.Metatable is { } metatable && table.Get(key).IsNil ? metatable[MetaNames.NewIndex] : default;
                if (handler.IsNil)
                {
                    table.Set(key, value);
                    return;
                }
            }
            else
            {
                handler = Metamethod(target, MetaNames.NewIndex);
                if (handler.IsNil)
                    throw _state.TypeError("index", target, 0);
            }
            if (handler.Object is LuaFunction)
            {
                int at = PushHandlerCall(handler, target, key);
                _state.Thread.Stack[at + 3] = value;
                Calls.Call(at, 3, new Destination(at, 0));
                return;
            }
            target = handler;
        }
        throw new LuaError("loop in settable");
    }

    public void Arithmetic(int operation, in LuaValue left, in LuaValue right, int result)
    {
        if (NumberText.TryConvert(left, _state.Heap, out double leftNumber)
            && NumberText.TryConvert(right, _state.Heap, out double rightNumber))
        {
            _state.Thread.Stack[result] = LuaArithmetic.Compute(operation, leftNumber, rightNumber);
            return;
        }
        LuaValue handler = Metamethod(left, MetaNames.Arithmetic[operation]);
        if (handler.IsNil)
            handler = Metamethod(right, MetaNames.Arithmetic[operation]);
        if (handler.IsNil)
            throw NumberText.TryConvert(left, _state.Heap, out _)
                ? _state.TypeError("perform arithmetic on", right, 1)
                : _state.TypeError("perform arithmetic on", left, 0);
        CallHandler(handler, left, right, new Destination(result, 1));
    }

    public void Negate(in LuaValue value, int result)
    {
        if (NumberText.TryConvert(value, _state.Heap, out double number))
            _state.Thread.Stack[result] = -number;
        else if (Metamethod(value, MetaNames.Negate) is { IsNil: false } handler)
            CallHandler(handler, value, value, new Destination(result, 1));
        else
            throw _state.TypeError("perform arithmetic on", value, 0);
    }

    public void Length(in LuaValue value, int result)
    {
        if (value.Object is LuaTable table)
            _state.Thread.Stack[result] = table.Length();
        else if (value.Object is LuaString text)
            _state.Thread.Stack[result] = text.Length;
        else
            throw _state.TypeError("get length of", value, 0);
    }

    public void Compare(in Instruction instruction, in LuaValue left, in LuaValue right)
    {
        if (instruction.Op == Op.Equal)
        {
            LuaValue handler = left.Object is LuaTable leftTable && right.Object is LuaTable rightTable
                ? SharedHandler(leftTable.Metatable, rightTable.Metatable, MetaNames.Equal)
                : default;
            if (handler.IsNil || ReferenceEquals(left.Object, right.Object))
                Branch(instruction, LuaValue.RawEquals(left, right));
            else
                CallHandler(handler, left, right, Condition(Delivery.Condition));
            return;
        }
        if (left.IsNumber && right.IsNumber)
            Branch(instruction, instruction.Op == Op.Less ? left.Number < right.Number : left.Number <= right.Number);
        else if (left.Object is LuaString text && right.Object is LuaString otherText)
            CompareTexts(instruction, text, otherText);
        else
            CompareByHandler(instruction, left, right);
    }

    /// <summary>Concatenates registers B through C into register A.</summary>
    public void Concat(in Instruction instruction)
    {
        int start = _state.Thread.CurrentFrame.Base;
        _concatenation.Run(start + instruction.B, start + instruction.C, start + instruction.A);
    }

    /// <summary>Completes the current instruction after its metamethod has returned.</summary>
    public void FinishAfterMetamethod(in Destination destination)
    {
        ref Frame frame = ref _state.Thread.CurrentFrame;
        Instruction instruction = frame.Closure!.Prototype.Code[frame.NextInstruction - 1];
        if (destination.Delivery == Delivery.Concatenation)
            _concatenation.Run(frame.Base + instruction.B, destination.StackIndex, frame.Base + instruction.A);
        else
            Branch(instruction, _state.Thread.Stack[destination.StackIndex].IsTrue == (destination.Delivery == Delivery.Condition));
    }

    public void CallHandler(in LuaValue handler, in LuaValue first, in LuaValue second, in Destination destination) =>
        Calls.Call(PushHandlerCall(handler, first, second), 2, destination);

    private void CompareTexts(in Instruction instruction, LuaString left, LuaString right)
    {
        _state.Heap.ChargeCpuSteps(Math.Min(left.Length, right.Length) / BytesPerStep);
        int order = left.Bytes.SequenceCompareTo(right.Bytes);
        Branch(instruction, order < 0 || (order == 0 && instruction.Op == Op.LessEqual));
    }

    /// <summary>Jumps to the target in operand D if the answer is the one that the instruction tests for.</summary>
    private void Branch(in Instruction instruction, bool answer)
    {
        if (answer == instruction.Flag)
            _state.Thread.CurrentFrame.NextInstruction = instruction.D;
    }

    private void CompareByHandler(in Instruction instruction, in LuaValue left, in LuaValue right)
    {
        if (left.TypeName == right.TypeName)
        {
            LuaString name = instruction.Op == Op.Less ? MetaNames.Less : MetaNames.LessEqual;
            LuaValue handler = SharedHandler(left.Table?.Metatable, right.Table?.Metatable, name);
            if (!handler.IsNil)
            {
                CallHandler(handler, left, right, Condition(Delivery.Condition));
                return;
            }
            handler = instruction.Op == Op.Less ? default : SharedHandler(left.Table?.Metatable, right.Table?.Metatable, MetaNames.Less);
            if (!handler.IsNil)
            {
                CallHandler(handler, right, left, Condition(Delivery.NegatedCondition)); // a <= b unless b < a
                return;
            }
        }
        throw CompareError(left, right);
    }

    public static LuaError CompareError(in LuaValue left, in LuaValue right) => left.TypeName == right.TypeName
        ? new LuaError($"attempt to compare two {left.TypeName} values")
        : new LuaError($"attempt to compare {left.TypeName} with {right.TypeName}");

    private Destination Condition(Delivery delivery) => new(_state.Thread.FrameEnd, 1, delivery);

    /// <summary>
    /// Returns the metamethod if both operands have the same one, as Lua 5.1 requires for comparisons, and otherwise
    /// nil.
    /// </summary>
    private static LuaValue SharedHandler(LuaTable? left, LuaTable? right, LuaString name)
    {
        if (left is null || right is null || left[name] is not { IsNil: false } handler)
            return default;
        return ReferenceEquals(left, right) || LuaValue.RawEquals(handler, right[name]) ? handler : default;
    }

    private int PushHandlerCall(in LuaValue handler, in LuaValue first, in LuaValue second)
    {
        LuaThread thread = _state.Thread;
        int at = thread.FrameEnd;
        // Copy the values, because the stack may be reallocated.
        (LuaValue function, LuaValue firstCopy, LuaValue secondCopy) = (handler, first, second);
        thread.EnsureStack(at + 5);
        thread.Stack[at] = function;
        thread.Stack[at + 1] = firstCopy;
        thread.Stack[at + 2] = secondCopy;
        return at;
    }
}
