using Torc.Protocols.Resp;
using Torc.Scripts.Replies;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>The table <c>redis</c>. Commands are written to <see cref="LuaState.Command"/>, and the host runs them.</summary>
internal static class RedisLibrary
{
    private static readonly string[] LogLevels = ["LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING"];

    public static void Add(LibraryTable table)
    {
        AddLogAndVersion(table);
        table
            .Add("call", call => WriteCommand(call, returnsErrors: false), Intrinsic.RedisCall)
            .Add("pcall", call => WriteCommand(call, returnsErrors: true), Intrinsic.RedisPcall)
            .Add("acl_check_cmd", call => WriteCommand(call, returnsErrors: false), Intrinsic.AclCheck)
            .Add("sha1hex", HashText)
            .Add("error_reply", call => call.Return(HasSingleString(call) ? ReplyReader.ErrorTableOf(WithoutDash(call.Text(1).Bytes), call.Heap) : WrongArguments(call)))
            .Add("status_reply", call => call.Return(HasSingleString(call) ? ReplyReader.Wrap(call.Heap, ReplyNames.Ok, call[1]) : WrongArguments(call)))
            .Add("setresp", SetProtocol)
            .Add("set_repl", SetReplication)
            .Add("replicate_commands", call => call.Return(true))
            .Add("breakpoint", call => call.Return(false))
            .Add("debug", _ => 0)
            .Add("REPL_NONE", 0).Add("REPL_AOF", 1).Add("REPL_SLAVE", 2).Add("REPL_REPLICA", 2).Add("REPL_ALL", 3);
    }

    /// <summary>Adds logging and the version constants, which are also available during FUNCTION LOAD.</summary>
    public static void AddLogAndVersion(LibraryTable table)
    {
        SetVersion(table.Add("log", Log), RedisRelease.Redis8);
        for (int level = 0; level < LogLevels.Length; level++)
            table.Add(LogLevels[level], level);
    }

    public static void SetVersion(LibraryTable table, RedisRelease release) =>
        table.Add("REDIS_VERSION", release.Text).Add("REDIS_VERSION_NUM", release.Number);

    /// <summary>Creates a Lua error in the same form as a command's error reply.</summary>
    public static LuaError Error(string message, Heap heap) => new(ErrorTable(message, heap));

    private static LuaTable ErrorTable(string message, Heap heap) => ReplyReader.Wrap(heap, ReplyNames.Err, heap.NewString("ERR " + message));

    /// <summary>
    /// Copies the arguments into the command buffer for the host. It pushes a result only if they are invalid, in which
    /// case there is no command to run.
    /// </summary>
    private static int WriteCommand(NativeCall call, bool returnsErrors)
    {
        string? problem = call.Count == 0 ? call.State.Dialect.EmptyScriptCallMessage : null;
        CommandBuffer command = call.State.Command;
        command.Clear();
        Span<byte> digits = stackalloc byte[RespDouble.TextBytesMax];
        foreach (ref readonly LuaValue argument in call.Arguments)
        {
            if (argument.Object is LuaString text)
            {
                call.Heap.ChargeMemory(text.Length);
                command.Add(text.Bytes);
            }
            else if (argument.IsNumber)
            {
                command.Add(digits[..RespDouble.Format(argument.Number == 0 ? 0 : argument.Number, digits)]);
            }
            else
            {
                problem = call.State.Dialect.ScriptArgumentMessage;
                break;
            }
        }
        if (problem is null)
            return 0;
        command.Clear();
        return returnsErrors ? call.Return(ErrorTable(problem, call.Heap)) : throw Error(problem, call.Heap);
    }

    private static int HashText(NativeCall call)
    {
        if (call.Count != 1)
            throw Error("wrong number of arguments", call.Heap);
        ReadOnlySpan<byte> text = call.TextOrNull(1) is { } hashed ? hashed.Bytes : default;
        call.ChargeCpuSteps(text.Length / 16);
        return call.Return(call.Heap.NewString(ScriptHash.Compute(text)));
    }

    private static bool HasSingleString(NativeCall call) => call.Count == 1 && call[1].Text is not null;

    private static LuaTable WrongArguments(NativeCall call) => ErrorTable("wrong number or type of arguments", call.Heap);

    private static ReadOnlySpan<byte> WithoutDash(ReadOnlySpan<byte> text) => text.Length > 0 && text[0] == '-' ? text[1..] : text;

    private static int SetProtocol(NativeCall call)
    {
        if (call.Count != 1)
            throw Error($"{call.State.Dialect.ScriptApiName}.setresp() requires one argument.", call.Heap);
        NumberText.TryConvert(call[1], call.Heap, out double version);
        if ((int)version is not (2 or 3))
            throw Error("RESP version must be 2 or 3.", call.Heap);
        call.State.Protocol = (RespProtocol)(int)version;
        return 0;
    }

    /// <summary>
    /// Implements <c>redis.set_repl</c>. It only validates its argument, because scripts cannot choose which writes are
    /// replicated.
    /// </summary>
    private static int SetReplication(NativeCall call)
    {
        if (call.Count != 1)
            throw Error($"{call.State.Dialect.ScriptApiName}.set_repl() requires one argument.", call.Heap);
        NumberText.TryConvert(call[1], call.Heap, out double flags);
        if (((int)flags & ~3) != 0)
            throw Error("Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.", call.Heap);
        return 0;
    }

    private static int Log(NativeCall call)
    {
        if (call.Count < 2)
            throw Error($"{call.State.Dialect.ScriptApiName}.log() requires two arguments or more.", call.Heap);
        if (!NumberText.TryConvert(call[1], call.Heap, out double level))
            throw Error("First argument must be a number (log level).", call.Heap);
        if ((int)level < 0 || (int)level >= LogLevels.Length)
            throw Error(call.State.Dialect.LogLevelMessage, call.Heap);
        using var line = new TextBuilder(call.Heap);
        for (int argument = 2; argument <= call.Count; argument++)
        {
            if (call.TextOrNull(argument) is not { } text)
                continue;
            if (argument > 2)
                line.WriteByte((byte)' ');
            line.Write(text.Bytes);
        }
        call.State.Log?.Invoke((ScriptLogLevel)(int)level, line.Written);
        return 0;
    }
}
