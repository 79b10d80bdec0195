using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Lua's <c>coroutine</c> library. The bodies of resume and yield are empty, because the interpreter switches
/// coroutines itself.
/// </summary>
internal static class CoroutineLibrary
{
    public static void Add(LibraryTable table) => table
        .Add("create", call => call.Return(Create(call)))
        .Add("resume", _ => 0, Intrinsic.Resume)
        .Add("running", call => call.Return(call.State.Thread.Resumer is null ? default : call.State.Thread))
        .Add("status", Status)
        .Add("wrap", call => call.Return(new NativeFunction(call.Heap, _ => 0, Intrinsic.WrappedResume) { Upvalue = Create(call) }))
        .Add("yield", _ => 0, Intrinsic.Yield);

    private static LuaThread Create(NativeCall call)
    {
        LuaFunction function = call[1].Object as LuaFunction ?? throw call.ArgumentError(1, "Lua function expected");
        var thread = new LuaThread(call.Heap, capacity: 16);
        thread.EnsureStack(1);
        thread.Stack[0] = function;
        return thread;
    }

    private static int Status(NativeCall call)
    {
        LuaThread thread = call[1].Object as LuaThread ?? throw call.ArgumentError(1, "coroutine expected");
        return call.Return(LuaString.Constant(thread.Status switch
        {
            ThreadStatus.Suspended => "suspended",
            ThreadStatus.Running => "running",
            ThreadStatus.Normal => "normal",
            _ => "dead",
        }));
    }
}
