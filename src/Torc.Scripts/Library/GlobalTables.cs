using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// The two global environments of a Lua interpreter: the full one for scripts and functions, and a minimal one for
/// FUNCTION LOAD.
/// </summary>
internal sealed class GlobalTables
{
    private static readonly LuaString Keys = LuaString.Constant("KEYS");
    private static readonly LuaString Arguments = LuaString.Constant("ARGV");

    private readonly JsonOptions _json = new();
    private readonly RedisRandom _random = new();

    public GlobalTables(LuaState state, Prelude prelude)
    {
        Scripts = CreateForScripts(state, prelude);
        Loading = CreateForLoading(state);
    }

    public LuaTable Scripts { get; }

    public LuaTable Loading { get; }

    /// <summary>Resets the state that a script can change: the cjson settings and the random seed.</summary>
    public void Reset(int seed)
    {
        _json.Set(JsonOptions.Default);
        _random.Seed(seed);
    }

    public void SetArguments(LuaTable? keys, LuaTable? arguments)
    {
        Scripts[Keys] = keys;
        Scripts[Arguments] = arguments;
    }

    private LuaTable CreateForScripts(LuaState state, Prelude prelude)
    {
        var globals = new LibraryTable(state);
        BaseLibrary.Add(globals, prelude);
        LibraryTable text = Room("string");
        StringLibrary.Add(text);
        PatternLibrary.Add(text, prelude);
        TableLibrary.Add(Room("table"), prelude);
        MathLibrary.Add(Room("math"), _random);
        CoroutineLibrary.Add(Room("coroutine"));
        BitLibrary.Add(Room("bit"));
        StructLibrary.Add(Room("struct"));
        JsonLibrary.Add(Room("cjson"), _json);
        MessagePackLibrary.Add(Room("cmsgpack"));
        LibraryTable redis = Room("redis");
        RedisLibrary.Add(redis);
        globals.Add("server", redis.Table); // Valkey's alias for the redis table
        LibraryTable clock = Room("os");
        clock.Add("clock", call => call.Return(state.StepsTaken / 1e8));
        state.TextMetatable = new LibraryTable(state).Add("__index", text.Table).Table;
        LibraryTable.Protect(state.TextMetatable);
        Guard(state, globals.Table);
        return globals.Table;

        LibraryTable Room(string name)
        {
            var room = new LibraryTable(state);
            globals.Add(name, room.Table);
            return room;
        }
    }

    private static LuaTable CreateForLoading(LuaState state)
    {
        var globals = new LibraryTable(state);
        foreach (string name in (string[])["redis", "server"])
        {
            var register = new RegisterFunction($"{name}.register_function");
            var api = new LibraryTable(state).Add("register_function", register.Run);
            RedisLibrary.AddLog(api);
            Guard(state, api.Table);
            globals.Add(name, api.Table);
        }
        Guard(state, globals.Table);
        return globals.Table;
    }

    /// <summary>Makes a table read-only, and makes reading an undefined name an error.</summary>
    private static void Guard(LuaState state, LuaTable table)
    {
        table.Metatable = new LibraryTable(state).Add("__index", FailMissing).Table;
        LibraryTable.Protect(table);
    }

    private static int FailMissing(NativeCall call) =>
        throw new LuaError($"Script attempted to access nonexistent global variable '{call.TextOrNull(2)}'");
}
