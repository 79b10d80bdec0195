using System.Runtime.CompilerServices;
using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>
/// Implements Lua calls, returns, errors and coroutines. Each Lua call is an explicit <see cref="Frame"/> instead of a
/// C# call, so a script can be suspended and resumed anywhere, even within a comparator of <c>table.sort</c>.
/// </summary>
internal sealed class Calls(LuaState state, Operators operators)
{
    /// <summary>
    /// The CPU steps charged for an error, because a .NET exception costs as much as many instructions.
    /// </summary>
    private const int StepsPerError = 1000;

    private readonly NativeCall _native = new(state);

    /// <summary>Calls the value at stack index <paramref name="function"/> with the arguments that follow it.</summary>
    public void Call(int function, int count, in Destination destination)
    {
        LuaThread thread = state.Thread;
        switch (thread.Stack[function].Object)
        {
            case LuaClosure closure:
                Enter(closure, function + 1, count, destination);
                break;
            case NativeFunction { Intrinsic: Intrinsic.None } native:
                int results = _native.Run(native.Body, function + 1, count);
                if (results < 0)
                {
                    // The native function forwards the call to its Lua implementation.
                    thread.Stack[function] = native.Upvalue;
                    Call(function, count, destination);
                    break;
                }
                Deliver(thread.Stack.AsSpan(_native.ResultsAt, results), destination);
                break;
            case NativeFunction native:
                CallSpecial(native, function, count, destination);
                break;
            default:
                CallByMetamethod(function, count, destination);
                break;
        }
    }

    /// <summary>Performs a tail call, which replaces the current function's frame.</summary>
    public void TailCall(int function, int count)
    {
        LuaThread thread = state.Thread;
        ref Frame frame = ref thread.CurrentFrame;
        Destination destination = frame.Destination;
        if (thread.Stack[function].Object is not LuaClosure closure)
        {
            Call(function, count, new Destination(function, -1));
            return; // the following Return instruction passes the results on
        }
        int start = frame.Base - 1 - (frame.VarargCount > 0 ? frame.VarargCount + frame.Closure!.Prototype.ParameterCount : 0);
        thread.Stack.AsSpan(function, count + 1).CopyTo(thread.Stack.AsSpan(start));
        thread.Pop();
        Enter(closure, start + 1, count, destination);
    }

    /// <summary>Returns from the current function.</summary>
    public void Return(int first, int count)
    {
        LuaThread thread = state.Thread;
        Destination destination = thread.CurrentFrame.Destination;
        thread.Pop();
        Deliver(thread.Stack.AsSpan(first, count), destination);
    }

    /// <summary>
    /// Stores a call's results at their destination. This may complete a pcall, a coroutine or the script.
    /// </summary>
    public void Deliver(ReadOnlySpan<LuaValue> values, in Destination destination)
    {
        LuaThread thread = state.Thread;
        if (destination is { ResultCount: 1, Delivery: Delivery.Values } && thread.Depth > 0 && thread.CurrentFrame.Kind == FrameKind.Lua)
        {
            thread.Stack[destination.StackIndex] = values.IsEmpty ? default : values[0];
            return;
        }
        int wanted = destination.ResultCount < 0 ? values.Length : destination.ResultCount, given = Math.Min(wanted, values.Length);
        thread.EnsureStack(destination.StackIndex + wanted + 1);
        values[..given].CopyTo(thread.Stack.AsSpan(destination.StackIndex));
        thread.Stack.AsSpan(destination.StackIndex + given, wanted - given).Clear();
        if (destination.ResultCount < 0)
            thread.Top = destination.StackIndex + wanted;
        if (thread.Depth == 0)
            EndThread(thread, destination.StackIndex, wanted);
        else if (thread.CurrentFrame.Kind != FrameKind.Lua)
            EndProtected(thread.CurrentFrame.Kind != FrameKind.XpcallHandler, destination.StackIndex, wanted);
        else if (destination.Delivery != Delivery.Values)
            operators.FinishAfterMetamethod(destination);
    }

    /// <summary>Unwinds to the nearest pcall. If there is none, or the error is a limit, the script fails.</summary>
    public void Raise(LuaError error)
    {
        state.StepsLeft -= StepsPerError;
        LuaValue value = error.Value;
        // A constant message is copied into the script's heap, with the source location in front if needed.
        if (value.Text is { MarkEpoch: Heap.ExemptFromAccounting } text && text != LuaError.OutOfMemoryText)
            value = state.Heap.NewString((state.NeedsLinePrefix(error) ? state.LocationPrefix() : "") + text);
        if (error.IsLimit)
        {
            state.HasExceededLimit = true;
            state.Fail(value, state.FindErrorLocation());
            return;
        }
        string? location = null;
        while (true)
        {
            LuaThread thread = state.Thread;
            int at = thread.Depth - 1;
            while (at >= 0 && thread.Frames[at].Kind == FrameKind.Lua)
                at--;
            if (at >= 0)
            {
                thread.PopTo(at + 1);
                Catch(value);
                return;
            }
            location ??= state.FindErrorLocation();
            thread.Status = ThreadStatus.Dead;
            if (thread.Resumer is null)
            {
                state.Fail(value, location);
                return;
            }
            thread.PopTo(0);
            SwitchBack(thread);
            if (thread.IsWrapped)
            {
                if (value.Text is { } message)
                    value = state.Heap.NewString(state.LocationPrefix() + message);
                continue;
            }
            Deliver([false, value], thread.ResumerDestination);
            return;
        }
    }

    private void Enter(LuaClosure closure, int first, int count, in Destination destination)
    {
        LuaThread thread = state.Thread;
        Prototype prototype = closure.Prototype;
        int parameters = prototype.ParameterCount, varargs = prototype.IsVararg ? Math.Max(0, count - parameters) : 0;
        int start = varargs == 0 ? first : first + count;
        thread.EnsureStack(start + prototype.RegisterCount + 4);
        if (varargs > 0)
            // The variable arguments stay below the frame's base.
            thread.Stack.AsSpan(first, parameters).CopyTo(thread.Stack.AsSpan(start));
        if (count < parameters)
            thread.Stack.AsSpan(start + count, parameters - count).Clear();
        ref Frame frame = ref thread.Push();
        frame.Closure = closure;
        frame.Destination = destination;
        frame.Base = start;
        frame.NextInstruction = 0;
        frame.VarargCount = varargs;
        frame.Kind = FrameKind.Lua;
    }

    private void CallByMetamethod(int function, int count, in Destination destination)
    {
        LuaThread thread = state.Thread;
        LuaValue callee = thread.Stack[function], handler = operators.Metamethod(callee, MetaNames.Call);
        if (handler.Object is not LuaFunction)
            throw state.TypeError("call", callee, 0);
        thread.EnsureStack(function + count + 2);
        thread.Stack.AsSpan(function, count + 1).CopyTo(thread.Stack.AsSpan(function + 1));
        thread.Stack[function] = handler;
        Call(function, count + 1, destination);
    }

    private void CallSpecial(NativeFunction native, int function, int count, in Destination destination)
    {
        LuaThread thread = state.Thread;
        if (!RuntimeHelpers.TryEnsureSufficientExecutionStack()) // e.g. if __tostring is tostring itself
            throw new LuaError("C stack overflow");
        switch (native.Intrinsic)
        {
            case Intrinsic.RedisCall or Intrinsic.RedisPcall or Intrinsic.AclCheck:
                if (_native.Run(native.Body, function + 1, count) is > 0 and int errorResults)
                {
                    Deliver(thread.Stack.AsSpan(_native.ResultsAt, errorResults), destination);
                    break;
                }
                state.ReplyDestination = destination;
                state.ReturnsErrors = native.Intrinsic == Intrinsic.RedisPcall;
                state.Signal = native.Intrinsic == Intrinsic.AclCheck ? Signal.CheckPermission : Signal.RunCommand;
                break;
            case Intrinsic.Pcall or Intrinsic.Xpcall:
                CallProtected(native, function, count, destination);
                break;
            case Intrinsic.Tostring:
                _native.Run(native.Body, function + 1, count);
                LuaValue handler = operators.Metamethod(thread.Stack[function + 1], MetaNames.ToText);
                if (handler.IsNil)
                {
                    Deliver([_native.ToText(thread.Stack[function + 1])], destination);
                    break;
                }
                thread.Stack[function] = handler;
                Call(function, 1, destination);
                break;
            case Intrinsic.Yield:
                Yield(function + 1, count, destination);
                break;
            default:
                Resume(native, function, count, destination);
                break;
        }
    }

    private void CallProtected(NativeFunction native, int function, int count, in Destination destination)
    {
        _native.Run(native.Body, function + 1, count); // checks the arguments
        LuaThread thread = state.Thread;
        bool hasHandler = native.Intrinsic == Intrinsic.Xpcall;
        if (hasHandler)
        {
            LuaValue handler = thread.Stack[function + 2];
            thread.Stack[function + 2] = thread.Stack[function + 1];
            thread.Stack[function + 1] = handler;
            function++;
            count = 1;
        }
        ref Frame frame = ref thread.PushPcallFrame();
        frame.Kind = hasHandler ? FrameKind.Xpcall : FrameKind.Pcall;
        frame.Destination = destination;
        frame.Base = function;
        frame.NextInstruction = frame.VarargCount = 0;
        Call(function + 1, count - 1, new Destination(function + 1, -1));
    }

    /// <summary>
    /// Completes the innermost pcall. Its results start at <paramref name="first"/>, and the preceding slot receives
    /// the success flag.
    /// </summary>
    private void EndProtected(bool isSuccess, int first, int count)
    {
        LuaThread thread = state.Thread;
        thread.Stack[first - 1] = isSuccess;
        Return(first - 1, count + 1);
    }

    private void Catch(LuaValue error)
    {
        LuaThread thread = state.Thread;
        ref Frame frame = ref thread.CurrentFrame;
        int at = frame.Base + 1;
        if (frame.Kind == FrameKind.Xpcall)
        {
            frame.Kind = FrameKind.XpcallHandler;
            thread.Stack[at] = thread.Stack[frame.Base];
            thread.Stack[at + 1] = error;
            Call(at, 1, new Destination(at, 1));
            return;
        }
        // Redis's pcall returns an error reply as a string, for compatibility with versions in which errors were not
        // tables.
        if (frame.Kind == FrameKind.Pcall && error.Table?[MetaNames.Err] is { Text: not null } message)
            error = message;
        thread.Stack[at] = error;
        EndProtected(isSuccess: false, at, 1);
    }

    private void Resume(NativeFunction native, int function, int count, in Destination destination)
    {
        LuaThread resumer = state.Thread;
        bool isWrapped = native.Intrinsic == Intrinsic.WrappedResume;
        int arguments = isWrapped ? function + 1 : function + 2;
        count = isWrapped ? count : count - 1;
        LuaThread thread = isWrapped ? (LuaThread)native.Upvalue.Object! : _native.Thread(function + 1, count + 1);
        if (thread.Status != ThreadStatus.Suspended)
        {
            string message = $"cannot resume {(thread.Status == ThreadStatus.Dead ? "dead" : "non-suspended")} coroutine";
            if (isWrapped)
                throw new LuaError(message);
            Deliver([false, LuaString.Constant(message)], destination);
            return;
        }
        ReadOnlySpan<LuaValue> values = resumer.Stack.AsSpan(arguments, count);
        if (resumer.Nesting == LuaThread.NestingMax)
            throw new LuaError("C stack overflow");
        thread.Nesting = resumer.Nesting + 1;
        resumer.Status = ThreadStatus.Normal;
        thread.Status = ThreadStatus.Running;
        thread.Resumer = resumer;
        thread.ResumerDestination = destination;
        thread.IsWrapped = isWrapped;
        state.Thread = thread;
        if (thread.IsStarted)
        {
            Deliver(values, thread.YieldDestination);
            return;
        }
        thread.IsStarted = true;
        thread.EnsureStack(count + 1);
        values.CopyTo(thread.Stack.AsSpan(1));
        Call(0, count, new Destination(0, -1));
    }

    private void Yield(int first, int count, in Destination destination)
    {
        LuaThread thread = state.Thread;
        if (thread.Resumer is null)
            throw new LuaError("attempt to yield across metamethod/C-call boundary", ErrorPosition.None);
        thread.Status = ThreadStatus.Suspended;
        thread.YieldDestination = destination;
        SwitchBack(thread);
        DeliverToResumer(thread, thread.Stack.AsSpan(first, count));
    }

    private void EndThread(LuaThread thread, int first, int count)
    {
        thread.Status = ThreadStatus.Dead;
        if (thread.Resumer is null)
        {
            state.Result = count > 0 ? thread.Stack[first] : default;
            state.Signal = Signal.End;
            return;
        }
        SwitchBack(thread);
        DeliverToResumer(thread, thread.Stack.AsSpan(first, count));
    }

    private void DeliverToResumer(LuaThread thread, ReadOnlySpan<LuaValue> values) =>
        Deliver(thread.IsWrapped ? values : [true, .. values], thread.ResumerDestination);

    private void SwitchBack(LuaThread thread)
    {
        state.Thread = thread.Resumer!;
        state.Thread.Status = ThreadStatus.Running;
        thread.Resumer = null;
    }
}
