using Torc.Scripts.Compiling;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Lua's base library, without the functions that read files, print, or change environments. The prelude has the
/// library functions that are written in Lua.
/// </summary>
internal static class BaseLibrary
{
    private const int UnpackMax = 8000;
    private const int SourceBytesPerStep = 8;
    private const int CompiledBytesPerByte = 24;

    public static void Add(LibraryTable globals, Prelude prelude) => globals
        .Add("assert", Assert)
        .Add("collectgarbage", CollectGarbage)
        .Add("error", Error)
        .Add("gcinfo", call => call.Return(call.Heap.Bytes / 1024))
        .Add("getmetatable", GetMetatable)
        .Add("ipairs", call => Pairs(call, prelude.IpairsNext, 0))
        .Add("load", call => call.Function(1) is null ? 0 : NativeFunction.ForwardToLua, upvalue: prelude.Load)
        .Add("loadstring", LoadString)
        .Add("next", (LuaValue)prelude.Next)
        .Add("pairs", call => Pairs(call, prelude.Next, default))
        .Add("pcall", CheckAny, Intrinsic.Pcall)
        .Add("rawequal", call => call.Return(LuaValue.RawEquals(call.RequireArgument(1), call.RequireArgument(2))))
        .Add("rawget", call => call.Return(call.Table(1).Get(call.RequireArgument(2))))
        .Add("rawset", RawSet)
        .Add("select", Select)
        .Add("setmetatable", SetMetatable)
        .Add("tonumber", ToNumber)
        .Add("tostring", CheckAny, Intrinsic.Tostring)
        .Add("type", call => call.Return(LuaString.Constant(call.RequireArgument(1).TypeName)))
        .Add("unpack", Unpack)
        .Add("xpcall", call => call.Count >= 2 ? 0 : throw call.ArgumentError(2, "value expected"), Intrinsic.Xpcall)
        .Add("_G", globals.Table)
        .Add("_VERSION", "Lua 5.1");

    public static int Next(NativeCall call)
    {
        bool isFound = call.Table(1).Next(call[2], out LuaValue key, out LuaValue value);
        return isFound ? call.Return(key, value) : call.Return(LuaValue.Nil);
    }

    public static int IpairsNext(NativeCall call)
    {
        int index = call.Integer(2) + 1;
        LuaValue value = call.Table(1)[index];
        return value.IsNil ? 0 : call.Return(index, value);
    }

    /// <summary>
    /// Implements <c>loadstring</c>, which returns the compiled function, or nil and an error message.
    /// </summary>
    public static int LoadString(NativeCall call)
    {
        LuaString source = call.Text(1);
        string chunk = ChunkName(call[2].IsNil ? source.ToString() : call.Text(2).ToString());
        call.Heap.ChargeMemory(source.Length * (long)CompiledBytesPerByte);
        call.ChargeCpuSteps(source.Length / SourceBytesPerStep);
        try
        {
            Prototype code = StatementCompiler.Compile(source.Array, chunk);
            code.EnableAccounting();
            return call.Return(new LuaClosure(call.Heap, code));
        }
        catch (CompileError error)
        {
            return call.Return(LuaValue.Nil, call.Heap.NewString(error.Message));
        }
    }

    /// <summary>
    /// Returns a chunk's name for error messages. As in Lua, a leading <c>=</c> or <c>@</c> marks an explicit name.
    /// Anything else is source text, which is abbreviated.
    /// </summary>
    private static string ChunkName(string source)
    {
        const int NameMax = 59, SourceMax = 44;
        if (source.StartsWith('='))
            return source.Length > NameMax + 1 ? source[1..(NameMax + 1)] : source[1..];
        if (source.StartsWith('@'))
            // Lua 5.1 shows only the end of a long file name.
            return source.Length > NameMax - 7 ? "..." + source[^(NameMax - 10)..] : source[1..];
        int end = source.AsSpan().IndexOfAny('\n', '\r');
        string line = end < 0 ? source : source[..end];
        if (line.Length > SourceMax)
            return $"[string \"{line[..SourceMax]}...\"]";
        return end < 0 ? $"[string \"{line}\"]" : $"[string \"{line}...\"]";
    }

    private static int CheckAny(NativeCall call)
    {
        call.RequireArgument(1);
        return 0;
    }

    private static int Assert(NativeCall call)
    {
        if (!call.RequireArgument(1).IsTrue)
            throw new LuaError(call.TextOrNull(2)?.ToString() ?? "assertion failed!", ErrorPosition.None);
        foreach (ref readonly LuaValue argument in call.Arguments)
            call.Push(argument);
        return call.Return();
    }

    private static int CollectGarbage(NativeCall call)
    {
        string option = call[1].IsNil ? "collect" : call.Text(1).ToString();
        return option switch
        {
            "count" => call.Return(call.Heap.Bytes / 1024.0),
            "step" => call.Return(true),
            "collect" or "stop" or "restart" or "setpause" or "setstepmul" => call.Return(0),
            _ => throw call.ArgumentError(1, $"invalid option '{option}'"),
        };
    }

    private static int Error(NativeCall call)
    {
        int level = call.Integer(2, 1);
        LuaValue value = call[1];
        if (level > 0 && call.TextOrNull(1) is { } text)
            value = call.Heap.NewString(call.State.LocationPrefix(level) + text);
        throw new LuaError(value);
    }

    private static int GetMetatable(NativeCall call)
    {
        LuaTable? metatable = call.RequireArgument(1).Object is LuaString ? call.State.StringMetatable : call[1].Table?.Metatable;
        if (metatable is null)
            return call.Return(LuaValue.Nil);
        LuaValue shown = metatable[MetaNames.Metatable];
        return call.Return(shown.IsNil ? metatable : shown);
    }

    private static int SetMetatable(NativeCall call)
    {
        LuaTable table = call.Table(1);
        if (!call[2].IsNil && call[2].Table is null || call.Count < 2)
            throw call.ArgumentError(2, "nil or table expected");
        if (table.Metatable is { } old && !old[MetaNames.Metatable].IsNil)
            throw new LuaError("cannot change a protected metatable");
        call.WritableTable(1).Metatable = call[2].Table;
        return call.Return(table);
    }

    private static int Pairs(NativeCall call, LuaValue iterator, LuaValue start)
    {
        LuaTable table = call.Table(1);
        call.Push(iterator);
        return call.Return(table, start);
    }

    private static int RawSet(NativeCall call)
    {
        call.Table(1);
        (LuaValue key, LuaValue value) = (call.RequireArgument(2), call.RequireArgument(3));
        LuaTable table = call.WritableTable(1);
        table.Set(key, value);
        return call.Return(table);
    }

    private static int Select(NativeCall call)
    {
        if (call[1].Text is { Length: > 0 } text && text.Bytes[0] == '#')
            return call.Return(call.Count - 1);
        int index = call.Integer(1);
        if (index < 0)
            index = call.Count + index;
        if (index < 1)
            throw call.ArgumentError(1, "index out of range");
        for (int at = Math.Min(index, call.Count) + 1; at <= call.Count; at++)
            call.Push(call[at]);
        return call.Return();
    }

    private static int ToNumber(NativeCall call)
    {
        int radix = call.Integer(2, 10);
        if (radix == 10)
            return call.Return(
                NumberText.TryConvert(call.RequireArgument(1), call.Heap, out double number) ? number : LuaValue.Nil);
        LuaString text = call.Text(1);
        if (radix is < 2 or > 36)
            throw call.ArgumentError(2, "base out of range");
        return call.Return(TryParse(text.Bytes, radix, out ulong value) ? value : LuaValue.Nil);
    }

    private static bool TryParse(ReadOnlySpan<byte> text, int radix, out ulong value)
    {
        text = text.Trim(" \t\n\v\f\r"u8);
        value = 0;
        bool isNegative = text.Length > 0 && text[0] == '-';
        if (text.Length > 0 && text[0] is (byte)'-' or (byte)'+')
            text = text[1..];
        if (radix == 16 && text.Length > 2 && text[0] == '0' && text[1] is (byte)'x' or (byte)'X')
            text = text[2..];
        foreach (byte letter in text)
        {
            int digit = char.IsAsciiDigit((char)letter) ? letter - '0' : char.IsAsciiLetter((char)letter) ? (letter | 0x20) - 'a' + 10 : radix;
            if (digit >= radix)
                return false;
            value = value > (ulong.MaxValue - (ulong)digit) / (ulong)radix ? ulong.MaxValue : value * (ulong)radix + (ulong)digit;
        }
        if (isNegative)
            value = 0 - value;
        return !text.IsEmpty;
    }

    private static int Unpack(NativeCall call)
    {
        LuaTable table = call.Table(1);
        int first = call.Integer(2, 1), last = call[3].IsNil ? table.Length() : call.Integer(3);
        if (first > last)
            return 0;
        if ((long)last - first >= UnpackMax - call.Count)
            throw new LuaError("too many results to unpack");
        for (int at = first; at <= last && at >= first; at++)
            call.Push(table[at]);
        call.ChargeCpuSteps((last - first) / 4);
        return call.Return();
    }
}
