using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Values;

namespace Torc.Scripts.Mapping;

/// <summary>
/// Writes what a script emitted or reduced. In a partial nothing is lost but metatables:
/// <code>
/// 0 false | 1 true | 2 cjson.null | 3 number f64 | 4 string blob | 5 table: pairs u32, then key and value of each
/// </code>
/// In a reply a number keeps its fraction, and a table that is no array is a map. The replies of EVAL lose both.
/// </summary>
internal sealed class ValueWriter(ByteWriter to, long bytesMax)
{
    private const byte False = 0, True = 1, Null = 2, Number = 3, Text = 4, Table = 5;
    private const int DepthMax = 140;
    private const double WholeLimit = 9223372036854775808.0;

    public static LuaValue Decode(ref ByteReader from, Heap heap, int depth = 0)
    {
        heap.Work(8);
        byte kind = from.ReadByte();
        if (kind < Table)
        {
            return kind switch
            {
                Null => LuaOpaque.Null,
                Number => BitConverter.UInt64BitsToDouble(from.ReadUInt64()),
                Text => heap.NewString(from.ReadBlob()),
                _ => new LuaValue(kind == True),
            };
        }
        var table = new LuaTable(heap);
        if (kind > Table || depth == DepthMax)
            from.Take(-1);
        for (uint left = from.ReadUInt32(); left > 0 && !from.Failed; left--)
            table.Set(Decode(ref from, heap, depth + 1), Decode(ref from, heap, depth + 1));
        return table;
    }

    public void Encode(in LuaValue value, int depth = 0)
    {
        Admit(value, depth);
        to.WriteByte(value.Object switch { LuaString => Text, LuaTable => Table, LuaOpaque => Null, _ => value.IsNumber ? Number : value.IsTrue ? True : False });
        if (value.IsNumber)
            to.WriteUInt64(BitConverter.DoubleToUInt64Bits(value.Number));
        if (value.Text is { } text)
            to.WriteBlob(text.Bytes);
        if (value.Table is not { } table)
            return;
        to.WriteUInt32((uint)CountPairs(table, out _));
        for (LuaValue key = default; table.Next(key, out key, out LuaValue item);)
        {
            Encode(key, depth + 1);
            Encode(item, depth + 1);
        }
    }

    public void Reply(in LuaValue value, RespProtocol protocol, int depth = 0)
    {
        Admit(value, depth);
        if (value.Table is { } table)
            ReplyTable(table, protocol, depth + 1);
        else if (value.Text is { } text)
            to.Bulk(text.Bytes);
        else if (value.IsBoolean)
            to.Boolean(value.IsTrue, protocol);
        else if (!value.IsNumber)
            to.Null(protocol);
        else if (Math.Abs(value.Number) < WholeLimit && Math.Truncate(value.Number) == value.Number)
            to.Integer((long)value.Number);
        else
            to.Double(value.Number, protocol);
    }

    private void ReplyTable(LuaTable table, RespProtocol protocol, int depth)
    {
        int count = CountPairs(table, out bool isArray);
        if (isArray)
        {
            to.ArrayHeader(count);
            for (int index = 1; index <= count; index++)
                Reply(table[index], protocol, depth);
            return;
        }
        to.MapHeader(count, protocol);
        for (LuaValue key = default; table.Next(key, out key, out LuaValue item);)
        {
            Reply(key, protocol, depth);
            Reply(item, protocol, depth);
        }
    }

    /// <summary>Tables may share their parts, so that little memory stands for many bytes.</summary>
    private void Admit(in LuaValue value, int depth)
    {
        if (to.Length + (long)(value.Text?.Length ?? 0) > bytesMax)
            throw new LuaError(LuaError.OutOfMemoryText);
        if (value.Object is LuaObject and not (LuaString or LuaTable or LuaOpaque))
            throw new LuaError($"a {value.TypeName} cannot be emitted or returned", ErrorPosition.None);
        if (depth == DepthMax)
            throw new LuaError($"a table that is emitted or returned is nested deeper than {DepthMax}, or holds itself", ErrorPosition.None);
    }

    private static int CountPairs(LuaTable table, out bool isArray)
    {
        int count = 0;
        for (LuaValue key = default; table.Next(key, out key, out _);)
            count++;
        isArray = true;
        for (int index = 1; isArray && index <= count; index++)
            isArray = !table[index].IsNil;
        return count;
    }
}
