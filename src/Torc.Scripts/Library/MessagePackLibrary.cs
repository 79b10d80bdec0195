using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>The <c>cmsgpack</c> library, which converts Lua values to and from MessagePack.</summary>
internal static class MessagePackLibrary
{
    public static void Add(LibraryTable table) => table
        .Add("pack", Pack)
        .Add("unpack", call => Unpack(call, 0, 0))
        .Add("unpack_one", call => Unpack(call, 1, call.Integer(2, 0)))
        .Add("unpack_limit", call => Unpack(call, call.Integer(2), call.Integer(3, 0)))
        .Add("_NAME", "cmsgpack")
        .Add("_VERSION", "lua-cmsgpack 0.4.0")
        .Add("_COPYRIGHT", "Copyright (C) 2012, Salvatore Sanfilippo")
        .Add("_DESCRIPTION", "MessagePack C implementation for Lua");

    private static int Pack(NativeCall call)
    {
        if (call.Count == 0)
            throw call.ArgumentError(0, "MessagePack pack needs input.");
        using var to = new TextBuilder(call.Heap);
        var writer = new MessagePackWriter(call, to);
        for (int argument = 1; argument <= call.Count; argument++)
            writer.Write(call[argument], 0);
        return call.Return(call.Heap.NewString(to.Written));
    }

    /// <summary>
    /// Decodes up to <paramref name="limit"/> values, or all if it is 0. If a limit or an offset is given, the first
    /// result is the next offset, which is -1 at the end of the input.
    /// </summary>
    private static int Unpack(NativeCall call, int limit, int offset)
    {
        LuaString text = call.Text(1);
        if (offset < 0 || limit < 0)
            throw new LuaError($"Invalid request to unpack with offset of {offset} and limit of {text.Length}.");
        if (offset > text.Length)
            throw new LuaError($"Start offset {offset} greater than input length {text.Length}.");
        var reader = new MessagePackReader(text.Bytes, offset, call.Heap);
        var values = new List<LuaValue>();
        while (!reader.IsAtEnd && (limit == 0 || values.Count < limit))
        {
            call.Heap.ChargeMemory(NativeCall.ListedResultBytes);
            values.Add(reader.Read());
        }
        call.ChargeCpuSteps(text.Length / 8);
        if (limit > 0 || offset > 0)
            call.Push(reader.IsAtEnd ? -1 : reader.Offset);
        foreach (LuaValue value in values)
            call.Push(value);
        return call.Return();
    }
}
