using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary><c>redis.register_function</c>, which a library calls with a name and a function, or with a table of named arguments.</summary>
/// <param name="ownName">The name under which the library calls it, for error messages.</param>
internal sealed class RegisterFunction(string ownName)
{
    public int Run(NativeCall call)
    {
        LoadedLibrary library = call.State.LoadingLibrary
            ?? throw Error(call, $"{ownName} can only be called on FUNCTION LOAD command");
        if (call.Count is not (1 or 2))
            throw Error(call, $"wrong number of arguments to {ownName}");
        (ScriptFunction function, LuaFunction callback) = call.Count == 1 ? ReadNamed(call) : ReadPositional(call);
        if (FunctionLibrary.CheckName(function.Name, call.State.Dialect.FunctionNameErrorPrefix) is { } problem)
            throw Error(call, problem);
        if (!library.Functions.TryAdd(function.Name, (function, callback)))
            throw Error(call, "Function already exists in the library");
        return 0;
    }

    private static LuaError Error(NativeCall call, string message) => RedisLibrary.Error(message, call.Heap);

    private (ScriptFunction, LuaFunction) ReadPositional(NativeCall call)
    {
        string name = call.TextOrNull(1)?.ToString()
            ?? throw Error(call, $"first argument to {ownName} must be a string");
        LuaFunction callback = call[2].Object as LuaFunction
            ?? throw Error(call, $"second argument to {ownName} must be a function");
        return (new ScriptFunction(name, null, ScriptFlags.None), callback);
    }

    private (ScriptFunction, LuaFunction) ReadNamed(NativeCall call)
    {
        LuaTable table = call[1].Table
            ?? throw Error(call, $"calling {ownName} with a single argument is only applicable to Lua table (representing named arguments).");
        string? name = null, description = null;
        LuaFunction? callback = null;
        ScriptFlags flags = ScriptFlags.None;
        for (LuaValue key = default; table.Next(key, out key, out LuaValue value);)
        {
            string? argument = TextOf(call, key)
                ?? throw Error(call, $"named argument key given to {ownName} is not a string");
            switch (argument.ToLowerInvariant())
            {
                case "function_name":
                    name = TextOf(call, value)
                        ?? throw Error(call, $"function_name argument given to {ownName} must be a string");
                    break;
                case "description":
                    description = TextOf(call, value)
                        ?? throw Error(call, $"description argument given to {ownName} must be a string");
                    break;
                case "callback":
                    callback = value.Object as LuaFunction
                        ?? throw Error(call, $"callback argument given to {ownName} must be a function");
                    break;
                case "flags":
                    flags = ReadFlags(call, value.Table
                        ?? throw Error(call, $"flags argument to {ownName} must be a table representing function flags"));
                    break;
                default:
                    throw Error(call, $"unknown argument given to {ownName}");
            }
        }
        if (name is null)
            throw Error(call, $"{ownName} must get a function name argument");
        return (new ScriptFunction(name, description, flags), callback
            ?? throw Error(call, $"{ownName} must get a callback argument"));
    }

    private static string? TextOf(NativeCall call, in LuaValue value) =>
        value.Text?.ToString() ?? (value.IsNumber ? NumberText.ToText(value.Number, call.Heap).ToString() : null);

    private static ScriptFlags ReadFlags(NativeCall call, LuaTable names)
    {
        ScriptFlags flags = ScriptFlags.None;
        for (int at = 1; !names[at].IsNil; at++)
        {
            if (TextOf(call, names[at]) is not { } name || !ScriptFlagNames.TryParse(name, out ScriptFlags flag))
                throw Error(call, "unknown flag given");
            flags |= flag;
        }
        return flags;
    }
}
