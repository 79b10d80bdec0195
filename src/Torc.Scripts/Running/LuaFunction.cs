using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

internal abstract class LuaFunction : LuaObject
{
    public override string TypeName => "function";
}

/// <summary>A function written in Lua, together with its upvalues.</summary>
internal sealed class LuaClosure : LuaFunction
{
    public LuaClosure(Heap heap, Prototype prototype)
    {
        // The estimated size of the object and its references.
        heap.ChargeMemory(64 + prototype.Captures.Length * 8);
        Identity = heap.NextIdentity();
        Prototype = prototype;
        Cells = prototype.Captures.Length == 0 ? [] : new UpvalueCell[prototype.Captures.Length];
    }

    public Prototype Prototype { get; }

    public UpvalueCell[] Cells { get; }
}

/// <summary>
/// The heap box of a local variable that a closure has captured, and that may therefore outlive its block.
/// </summary>
internal sealed class UpvalueCell(LuaValue value)
{
    public const int Bytes = 40;

    public LuaValue Value = value;

    /// <summary>The memory accounting pass that last counted this cell.</summary>
    public int MarkEpoch { get; set; }
}

/// <summary>
/// The body of a native function. It reads its arguments from the call, pushes its results, and returns their number.
/// It may instead return <see cref="NativeFunction.ForwardToLua"/> to pass the same arguments to the function's Lua
/// implementation.
/// </summary>
internal delegate int NativeBody(NativeCall call);

/// <summary>A function of the library, written in C#. It never calls back into Lua.</summary>
internal sealed class NativeFunction : LuaFunction
{
    public const int ForwardToLua = -1;

    public NativeFunction(Heap heap, NativeBody body, Intrinsic intrinsic = Intrinsic.None)
    {
        Identity = heap.NextIdentity();
        Body = body;
        Intrinsic = intrinsic;
    }

    public NativeBody Body { get; }

    /// <summary>The control operation that the interpreter performs for this function, if any.</summary>
    public Intrinsic Intrinsic { get; }

    /// <summary>
    /// A value that is bound to the function and kept alive by it, such as a wrapped coroutine or the Lua
    /// implementation to forward to.
    /// </summary>
    public LuaValue Upvalue { get; init; }
}

/// <summary>
/// The built-in functions that affect control flow, and so are handled by the interpreter. AclCheck is
/// redis.acl_check_cmd, and WrappedResume is a function returned by coroutine.wrap.
/// </summary>
internal enum Intrinsic : byte
{
    None,
    RedisCall,
    RedisPcall,
    AclCheck,
    Pcall,
    Xpcall,
    Error,
    Tostring,
    Resume,
    WrappedResume,
    Yield,
}
