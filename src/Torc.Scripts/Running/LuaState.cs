using Torc.Protocols.Resp;
using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>Why the interpreter stopped.</summary>
internal enum Signal : byte
{
    None,

    /// <summary>The script waits for the answer to a command.</summary>
    Call,

    /// <summary>The script asks whether its user may run a command.</summary>
    Permission,

    /// <summary>The slice of steps is used up.</summary>
    Pause,

    /// <summary>The script returned.</summary>
    End,

    /// <summary>An error that nothing caught.</summary>
    Failure,
}

/// <summary>What the parts of the interpreter share while a script runs.</summary>
internal sealed class LuaState
{
    public LuaState()
    {
        Main = Thread = new LuaThread(Heap) { Status = ThreadStatus.Running, IsStarted = true };
        Globals = new LuaTable(Heap);
        Heap.CountLive = () => LiveBytes.Count(this);
    }

    public Heap Heap { get; } = new();

    /// <summary>The coroutine that runs.</summary>
    public LuaThread Thread { get; set; }

    public LuaThread Main { get; }

    public LuaTable Globals { get; set; }

    /// <summary>Gives strings their methods.</summary>
    public LuaTable? TextMetatable { get; set; }

    /// <inheritdoc cref="Heap.Steps"/>
    public int Steps
    {
        get => Heap.Steps;
        set => Heap.Steps = value;
    }

    public Signal Signal { get; set; }

    /// <summary>The command that the script waits for.</summary>
    public CommandBuffer Command { get; } = new();

    /// <summary>The version of RESP that the script wants replies in.</summary>
    public RespProtocol Protocol { get; set; } = RespProtocol.Resp2;

    public ScriptLog? Log { get; set; }

    public Dialect Dialect { get; set; } = Dialect.Redis;

    /// <summary>Whether an error reply is a value to the script, or its end.</summary>
    public bool IsErrorAValue { get; set; }

    public Destination Awaited { get; set; }

    /// <summary>What the script returned, or the error that ended it.</summary>
    public LuaValue Result { get; set; }

    /// <summary>Where the error was raised, for example <c>@user_script:3</c>; null when nowhere in a script.</summary>
    public string? ErrorPlace { get; set; }

    /// <summary>The library that is being loaded.</summary>
    public LoadedLibrary? Loading { get; set; }

    /// <summary>Steps of the whole run, up to its last stop.</summary>
    public long StepsTaken { get; set; }

    public int CensusNumber { get; set; }

    /// <summary>Forgets the last script.</summary>
    public void Reset(long memoryBytesMax)
    {
        Main.Clear();
        Thread = Main;
        Heap.Reset(memoryBytesMax);
        Signal = Signal.None;
        Protocol = RespProtocol.Resp2;
        StepsTaken = 0;
        Result = default;
        ErrorPlace = null;
    }

    /// <summary><c>chunk:line: </c> of the function that many calls up; empty when that is none of the script.</summary>
    public string Where(int level = 1)
    {
        int at = Thread.Depth - level;
        if (at < 0 || Thread.Frames[at].Closure?.Prototype is not { Chunk.Length: > 0 } prototype)
            return "";
        return $"{prototype.Chunk}:{LineOf(Thread.Frames[at], prototype)}: ";
    }

    public bool IsPositioned(LuaError error)
    {
        if (error.Position != ErrorPosition.LineOfScript || Thread.Depth == 0 || Thread.Current.Closure?.Prototype is not { } prototype)
            return error.Position != ErrorPosition.None;
        return prototype.Code[Math.Max(Thread.Current.Next - 1, 0)].Op is not (Op.Call or Op.TailCall or Op.ForIn);
    }

    /// <summary>The place that a failure is reported for: the script's innermost function.</summary>
    public string? FindErrorPlace()
    {
        for (int at = Thread.Depth - 1; at >= 0; at--)
        {
            if (Thread.Frames[at].Closure?.Prototype is { Chunk.Length: > 0 } prototype)
                return $"@{prototype.Chunk}:{LineOf(Thread.Frames[at], prototype)}";
        }
        return null;
    }

    /// <summary>The name of an operand of the instruction under way, for example <c>global 'x' </c>.</summary>
    public OperandName? NameOf(int operand)
    {
        if (Thread.Depth == 0 || Thread.Current.Closure?.Prototype is not { } prototype)
            return null;
        return prototype.NameOf(Thread.Current.Next - 1, operand);
    }

    public LuaError TypeError(string operation, in LuaValue value, int operand)
    {
        string type = value.TypeName;
        return new LuaError(NameOf(operand) is { } name
            ? $"attempt to {operation} {name.Kind} '{name.Name}' (a {type} value)"
            : $"attempt to {operation} a {type} value");
    }

    private static int LineOf(in Frame frame, Prototype prototype) => prototype.Lines[Math.Clamp(frame.Next - 1, 0, prototype.Lines.Length - 1)];
}
