using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>The call frames and value stack of one coroutine. The main script runs in a coroutine too.</summary>
internal sealed class LuaThread : LuaObject
{
    public const int FramesMax = 20_000;

    /// <summary>The maximum nesting depth of pcalls and coroutines, as in Lua 5.1.</summary>
    public const int NestingMax = 200;

    private const int StackMax = 1_000_000;

    private readonly Heap _heap;
    private int _used;

    public LuaThread(Heap heap, int capacity = 64)
    {
        _heap = heap;
        Identity = heap.NextIdentity();
        heap.ChargeMemory(Bytes);
        Stack = new LuaValue[capacity];
    }

    public LuaValue[] Stack { get; private set; }

    public Frame[] Frames { get; private set; } = new Frame[8];

    public int Depth { get; private set; }

    /// <summary>The stack index just past a variable number of values, such as the results of a call.</summary>
    public int Top { get; set; }

    /// <summary>
    /// Returns and clears <see cref="Top"/>, so that the consumed values no longer count as live memory.
    /// </summary>
    public int TakeTop()
    {
        int top = Top;
        Top = 0;
        return top;
    }

    public ThreadStatus Status { get; set; }

    public override string TypeName => "thread";

    /// <summary>The current nesting depth of pcalls and coroutines.</summary>
    public int Nesting { get; set; }

    public bool IsStarted { get; set; }

    /// <summary>The coroutine that resumed this one, and waits for it to yield or finish.</summary>
    public LuaThread? Resumer { get; set; }

    public Destination ResumerDestination { get; set; }

    /// <summary>Whether errors propagate to the resumer, as with <c>coroutine.wrap</c>.</summary>
    public bool IsWrapped { get; set; }

    /// <summary>Where to store the values that the next resume passes in.</summary>
    public Destination YieldDestination { get; set; }

    /// <summary>The estimated memory: the object, 16 bytes per stack slot, and 48 per frame.</summary>
    public long Bytes => 160 + (Stack?.Length ?? 64) * 16L + (Frames?.Length ?? 8) * 48L;

    /// <summary>The part of the stack that may contain live values.</summary>
    public ReadOnlySpan<LuaValue> LiveStack => Stack.AsSpan(0, Depth == 0 ? Math.Min(_used, Stack.Length) : Math.Min(Stack.Length, Math.Max(Top, FrameEnd)));

    /// <summary>The first free stack index after the current function's registers.</summary>
    public int FrameEnd => Depth == 0 ? 0 : CurrentFrame.Closure is { } closure ? CurrentFrame.Base + closure.Prototype.RegisterCount : CurrentFrame.Base + 2;

    public ref Frame CurrentFrame => ref Frames[Depth - 1];

    /// <summary>Pushes an uninitialized frame. The caller must set all its fields.</summary>
    public ref Frame Push()
    {
        if (Depth == FramesMax)
            throw new LuaError("stack overflow");
        if (Depth == Frames.Length)
        {
            _heap.ChargeMemory(Frames.Length * 48L);
            Frame[] larger = new Frame[Frames.Length * 2];
            Frames.CopyTo(larger, 0);
            Frames = larger;
        }
        return ref Frames[Depth++];
    }

    /// <summary>Pushes the frame of a pcall or xpcall, which catches errors.</summary>
    public ref Frame PushPcallFrame()
    {
        if (Nesting == NestingMax)
            throw new LuaError("C stack overflow");
        ref Frame frame = ref Push();
        Nesting++;
        return ref frame;
    }

    public void Pop()
    {
        ref Frame frame = ref Frames[--Depth];
        frame.Closure = null;
        if (frame.Kind != FrameKind.Lua)
            Nesting--;
    }

    public void PopTo(int depth)
    {
        while (Depth > depth)
            Pop();
    }

    /// <summary>Grows the stack to at least <paramref name="end"/> slots.</summary>
    public void EnsureStack(int end)
    {
        _used = Math.Max(_used, end);
        if (end <= Stack.Length)
            return;
        if (end > StackMax)
            throw new LuaError("stack overflow");
        int size = Math.Max(end, Stack.Length * 2);
        _heap.ChargeMemory(size * 16L);
        LuaValue[] larger = new LuaValue[size];
        Stack.CopyTo(larger, 0);
        Stack = larger;
    }

    /// <summary>Resets the coroutine, and keeps its arrays for reuse unless they are large.</summary>
    public void Clear()
    {
        PopTo(0);
        if (Stack.Length > 4096)
            Stack = new LuaValue[64];
        else
            Stack.AsSpan(0, Math.Min(_used, Stack.Length)).Clear();
        if (Frames.Length > 256)
            Frames = new Frame[8];
        _used = Top = Nesting = 0;
        Status = ThreadStatus.Running;
        Resumer = null;
    }
}

internal enum ThreadStatus : byte
{
    Suspended,
    Running,

    /// <summary>Waits for a coroutine that it resumed.</summary>
    Normal,
    Dead,
}
