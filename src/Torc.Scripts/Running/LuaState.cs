using Torc.Protocols.Resp;
using Torc.Scripts.Compiling;
using Torc.Scripts.Values;

namespace Torc.Scripts.Running;

/// <summary>Why the interpreter stopped.</summary>
internal enum Signal : byte
{
    None,

    /// <summary>The script waits for the answer to a command.</summary>
    RunCommand,

    /// <summary>The script asks whether its user may run a command.</summary>
    CheckPermission,

    /// <summary>The script has used up the steps of its time slice.</summary>
    Pause,

    /// <summary>The script returned.</summary>
    End,

    /// <summary>The script raised an uncaught error.</summary>
    Failure,
}

/// <summary>The state that the components of the Lua interpreter share while a script runs.</summary>
internal sealed class LuaState
{
    public LuaState()
    {
        MainThread = Thread = new LuaThread(Heap) { Status = ThreadStatus.Running, IsStarted = true };
        Globals = new LuaTable(Heap);
        Heap.MeasureLiveBytes = () => LiveBytes.Count(this);
    }

    public Heap Heap { get; } = new();

    /// <summary>The running coroutine.</summary>
    public LuaThread Thread { get; set; }

    public LuaThread MainThread { get; }

    public LuaTable Globals { get; set; }

    /// <summary>The metatable of all strings, which provides methods such as <c>s:upper()</c>.</summary>
    public LuaTable? StringMetatable { get; set; }

    /// <inheritdoc cref="Heap.StepsLeft"/>
    public int StepsLeft
    {
        get => Heap.StepsLeft;
        set => Heap.StepsLeft = value;
    }

    public Signal Signal { get; set; }

    /// <summary>The command that the script waits for.</summary>
    public CommandBuffer Command { get; } = new();

    /// <summary>The version of RESP that the script wants replies in.</summary>
    public RespProtocol Protocol { get; set; } = RespProtocol.Resp2;

    public ScriptLog? Log { get; set; }

    public Dialect Dialect { get; set; } = Dialect.Redis;

    /// <summary>
    /// Whether the pending command's error is returned to the script (redis.pcall) instead of raised (redis.call).
    /// </summary>
    public bool ReturnsErrors { get; set; }

    /// <summary>Where to store the reply to the pending command.</summary>
    public Destination ReplyDestination { get; set; }

    /// <summary>What the script returned, or the error that ended it.</summary>
    public LuaValue Result { get; set; }

    /// <summary>
    /// Where the error was raised, such as <c>@user_script:3</c>, or null if it was outside script code.
    /// </summary>
    public string? ErrorLocation { get; set; }

    /// <summary>Whether the script has failed because it exceeded a limit.</summary>
    public bool HasExceededLimit { get; set; }

    /// <summary>The library that is being loaded.</summary>
    public LoadedLibrary? LoadingLibrary { get; set; }

    /// <summary>The total number of steps of this run, as of the last time that the interpreter stopped.</summary>
    public long StepsTaken { get; set; }

    /// <summary>The sequence number of the latest memory accounting pass.</summary>
    public int MarkEpoch { get; set; }

    /// <summary>Clears the state of the previous script.</summary>
    public void Reset(long memoryBytesMax)
    {
        MainThread.Clear();
        Thread = MainThread;
        Heap.Reset(memoryBytesMax);
        Signal = Signal.None;
        Protocol = RespProtocol.Resp2;
        StepsTaken = 0;
        Result = default;
        ErrorLocation = null;
        HasExceededLimit = false;
    }

    /// <summary>Ends the script with an error.</summary>
    public void Fail(LuaValue error, string? location)
    {
        Result = error;
        ErrorLocation = location;
        Signal = Signal.Failure;
    }

    /// <summary>
    /// Returns the prefix <c>chunk:line: </c> for the function at a call stack level, or an empty string if that
    /// function is built in.
    /// </summary>
    public string LocationPrefix(int level = 1)
    {
        int at = Thread.Depth - level;
        if (at < 0 || Thread.Frames[at].Closure?.Prototype is not { ChunkName.Length: > 0 } prototype)
            return "";
        return $"{prototype.ChunkName}:{LineOf(Thread.Frames[at], prototype)}: ";
    }

    public bool NeedsLinePrefix(LuaError error)
    {
        if (error.Position != ErrorPosition.LineUnlessInLibrary || Thread.Depth == 0 || Thread.CurrentFrame.Closure?.Prototype is not { } prototype)
            return error.Position != ErrorPosition.None;
        return prototype.Code[Math.Max(Thread.CurrentFrame.NextInstruction - 1, 0)].Op is not (Op.Call or Op.TailCall or Op.ForIn);
    }

    /// <summary>
    /// Returns the source location to report for a failure, which is in the script's innermost function.
    /// </summary>
    public string? FindErrorLocation()
    {
        for (int at = Thread.Depth - 1; at >= 0; at--)
        {
            if (Thread.Frames[at].Closure?.Prototype is { ChunkName.Length: > 0 } prototype)
                return $"@{prototype.ChunkName}:{LineOf(Thread.Frames[at], prototype)}";
        }
        return null;
    }

    /// <summary>Returns the source name of an operand of the current instruction, such as <c>global 'x'</c>.</summary>
    public OperandName? OperandNameOf(int operand)
    {
        if (Thread.Depth == 0 || Thread.CurrentFrame.Closure?.Prototype is not { } prototype)
            return null;
        return prototype.NameOf(Thread.CurrentFrame.NextInstruction - 1, operand);
    }

    public LuaError TypeError(string operation, in LuaValue value, int operand)
    {
        string type = value.TypeName;
        return new LuaError(OperandNameOf(operand) is { } name
            ? $"attempt to {operation} {name.Kind} '{name.Name}' (a {type} value)"
            : $"attempt to {operation} a {type} value");
    }

    private static int LineOf(in Frame frame, Prototype prototype) => prototype.Lines[Math.Clamp(frame.NextInstruction - 1, 0, prototype.Lines.Length - 1)];
}
