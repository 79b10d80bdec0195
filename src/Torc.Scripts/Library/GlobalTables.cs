using Torc.Protocols.Resp;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// The two global environments of a Lua interpreter: the full one for scripts and functions, and a minimal one for
/// FUNCTION LOAD.
/// </summary>
internal sealed class GlobalTables
{
    private const int StepsPerClockCall = 10;

    private static readonly LuaString Keys = LuaString.Constant("KEYS");
    private static readonly LuaString Arguments = LuaString.Constant("ARGV");

    private readonly JsonOptions _json = new();
    private readonly RedisRandom _random = new();
    private readonly LibraryTable _redis;
    private RedisRelease _release = RedisRelease.Redis8;

    public GlobalTables(LuaState state, Prelude prelude)
    {
        _redis = new LibraryTable(state);
        ForScripts = CreateForScripts(state, prelude);
        ForFunctionLoad = CreateForLoading(state);
    }

    public LuaTable ForScripts { get; }

    public LuaTable ForFunctionLoad { get; }

    /// <summary>Resets the state that a script can change: the cjson settings and the random seed.</summary>
    public void Reset(int seed)
    {
        _json.CopyFrom(JsonOptions.Default);
        _random.Seed(seed);
    }

    /// <summary>
    /// Sets the version that scripts and functions see. It does not apply to FUNCTION LOAD, which must have the same
    /// outcome on every node.
    /// </summary>
    public void Report(RedisRelease release)
    {
        if (release != _release)
            RedisLibrary.SetVersion(_redis, release);
        _release = release;
    }

    public void SetArguments(LuaTable? keys, LuaTable? arguments)
    {
        ForScripts[Keys] = keys;
        ForScripts[Arguments] = arguments;
    }

    private LuaTable CreateForScripts(LuaState state, Prelude prelude)
    {
        var globals = new LibraryTable(state);
        BaseLibrary.Add(globals, prelude);
        LibraryTable text = AddLibrary("string");
        StringLibrary.Add(text);
        PatternLibrary.Add(text, prelude);
        TableLibrary.Add(AddLibrary("table"), prelude);
        MathLibrary.Add(AddLibrary("math"), _random);
        CoroutineLibrary.Add(AddLibrary("coroutine"));
        BitLibrary.Add(AddLibrary("bit"));
        StructLibrary.Add(AddLibrary("struct"));
        JsonLibrary.Add(AddLibrary("cjson"), _json);
        MessagePackLibrary.Add(AddLibrary("cmsgpack"));
        RedisLibrary.Add(_redis);
        globals.Add("redis", _redis.Table).Add("server", _redis.Table); // "server" is Valkey's name
        AddLibrary("os").Add("clock", call => call.Return(ElapsedSeconds(state)));
        state.StringMetatable = new LibraryTable(state).Add("__index", text.Table).Table;
        LibraryTable.MakeReadOnly(state.StringMetatable);
        Guard(state, globals.Table);
        return globals.Table;

        LibraryTable AddLibrary(string name)
        {
            var library = new LibraryTable(state);
            globals.Add(name, library.Table);
            return library;
        }
    }

    private static LuaTable CreateForLoading(LuaState state)
    {
        var globals = new LibraryTable(state);
        foreach (string name in (string[])["redis", "server"])
        {
            var register = new RegisterFunction($"{name}.register_function");
            var api = new LibraryTable(state).Add("register_function", register.Run);
            RedisLibrary.AddLogAndVersion(api);
            Guard(state, api.Table);
            globals.Add(name, api.Table);
        }
        Guard(state, globals.Table);
        return globals.Table;
    }

    /// <summary>
    /// Implements os.clock. To be deterministic, it assumes 10 ns per step instead of reading a clock. The call is
    /// charged too, or a loop that only polls the clock would take several times as long as it measures.
    /// </summary>
    private static double ElapsedSeconds(LuaState state)
    {
        state.Heap.ChargeCpuSteps(StepsPerClockCall);
        return state.StepsTaken / 1e8;
    }

    /// <summary>Makes a table read-only, and makes reading an undefined name an error.</summary>
    private static void Guard(LuaState state, LuaTable table)
    {
        table.Metatable = new LibraryTable(state).Add("__index", FailMissing).Table;
        LibraryTable.MakeReadOnly(table);
    }

    private static int FailMissing(NativeCall call) =>
        throw new LuaError($"Script attempted to access nonexistent global variable '{call.TextOrNull(2)}'");
}
