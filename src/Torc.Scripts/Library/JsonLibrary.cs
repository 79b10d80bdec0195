using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary><c>cjson</c>: encoding, decoding, and the functions that read and change its settings.</summary>
internal static class JsonLibrary
{
    public static void Add(LibraryTable table, JsonOptions options) => table
        .Add("encode", call => Encode(call, options))
        .Add("decode", call => Decode(call, options))
        .Add("encode_sparse_array", call =>
        {
            CheckCount(call, 3);
            (int convert, int ratio, int safe) = (options.SparseAsObject, options.SparseRatio, options.NeverSparseUpTo);
            EnumSetting(call, 1, ref convert, ["off", "on"]);
            IntegerSetting(call, 2, ref ratio, 0, int.MaxValue);
            IntegerSetting(call, 3, ref safe, 0, int.MaxValue);
            (options.SparseAsObject, options.SparseRatio, options.NeverSparseUpTo) = (convert, ratio, safe);
            return call.Return();
        })
        .AddSetting("encode_max_depth", call => options.EncodeDepthMax = IntegerSetting(call, options.EncodeDepthMax, int.MaxValue))
        .AddSetting("decode_max_depth", call => options.DecodeDepthMax = IntegerSetting(call, options.DecodeDepthMax, int.MaxValue))
        .AddSetting("encode_number_precision", call => options.Precision = IntegerSetting(call, options.Precision, 14))
        .AddSetting("encode_keep_buffer", call => options.KeepBuffer = EnumSetting(call, options.KeepBuffer, ["off", "on"]))
        .AddSetting("encode_invalid_numbers", call => options.EncodeInvalidNumbers = EnumSetting(call, options.EncodeInvalidNumbers, JsonOptions.InvalidNumberModes))
        .AddSetting("decode_invalid_numbers", call => options.DecodeInvalidNumbers = EnumSetting(call, options.DecodeInvalidNumbers, ["off", "on"]))
        .AddSetting("decode_array_with_array_mt",
            call => options.MarkArrays = EnumSetting(call, options.MarkArrays, ["off", "on"]))
        .Add("new", call =>
        {
            var another = new LibraryTable(call.State);
            Add(another, new JsonOptions());
            return call.Return(another.Table);
        })
        .Add("null", LuaUserdata.Null)
        .Add("_NAME", "cjson")
        .Add("_VERSION", "2.1.0");

    /// <summary>
    /// Registers a function that reads or changes a setting. The callback pushes the setting's value as the Lua result.
    /// </summary>
    private static LibraryTable AddSetting(this LibraryTable table, string name, Func<NativeCall, int> change) => table.Add(name, call =>
    {
        change(call);
        return call.Return();
    });

    private static int Encode(NativeCall call, JsonOptions options)
    {
        if (call.Count != 1)
            throw call.ArgumentError(1, "expected 1 argument");
        using var encoder = new JsonEncoder(call, options);
        encoder.Write(call[1], 0);
        return call.Return(call.Heap.NewString(encoder.Written));
    }

    private static int Decode(NativeCall call, JsonOptions options)
    {
        if (call.Count != 1)
            throw call.ArgumentError(1, "expected 1 argument");
        LuaString text = call.Text(1);
        if (text.Length >= 2 && (text.Bytes[0] == 0 || text.Bytes[1] == 0))
            throw new LuaError("JSON parser does not support UTF-16 or UTF-32");
        var decoder = new JsonDecoder(text.Bytes, options, call.Heap);
        LuaValue value = decoder.ReadDocument();
        call.ChargeCpuSteps(text.Length / 8);
        return call.Return(value);
    }

    private static void CheckCount(NativeCall call, int max)
    {
        if (call.Count > max)
            throw call.ArgumentError(max + 1, "found too many arguments");
    }

    private static int IntegerSetting(NativeCall call, int setting, int max)
    {
        CheckCount(call, 1);
        IntegerSetting(call, 1, ref setting, 1, max);
        return setting;
    }

    private static int EnumSetting(NativeCall call, int setting, ReadOnlySpan<string> words)
    {
        CheckCount(call, 1);
        EnumSetting(call, 1, ref setting, words);
        return setting;
    }

    /// <summary>Updates the setting if the argument is given, and pushes the value that is now in effect.</summary>
    private static void IntegerSetting(NativeCall call, int argument, ref int setting, int min, int max)
    {
        if (!call[argument].IsNil)
        {
            int value = call.Integer(argument);
            setting = value >= min && value <= max ? value : throw call.ArgumentError(argument, $"expected integer between {min} and {max}");
        }
        call.Push(setting);
    }

    /// <inheritdoc cref="IntegerSetting(NativeCall, int, ref int, int, int)"/>
    private static void EnumSetting(NativeCall call, int argument, ref int setting, ReadOnlySpan<string> words)
    {
        if (call[argument].IsBoolean)
        {
            setting = call[argument].IsTrue ? JsonOptions.On : JsonOptions.Off;
        }
        else if (!call[argument].IsNil)
        {
            string word = call.Text(argument).ToString();
            int index = words.IndexOf(word);
            setting = index >= 0 ? index : throw call.ArgumentError(argument, $"invalid option '{word}'");
        }
        call.Push(setting <= JsonOptions.On ? setting == JsonOptions.On : LuaString.Constant(words[setting]));
    }
}
