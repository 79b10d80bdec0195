using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Values;

namespace Torc.Scripts.Mapping;

/// <summary>
/// Encodes the values that a map-reduce script emits or returns, either as a partial result or as a RESP reply. A
/// partial result preserves everything except metatables:
/// <code>
/// 0 false | 1 true | 2 cjson.null | 3 number f64 | 4 string blob | 5 table: pairs u32, then key and value of each
/// </code>
/// Unlike with EVAL, a reply keeps the fraction of a number, and has a map for a table that is not an array. A table is
/// written over several time slices, because even a small table can expand enormously if it refers to the same
/// subtables many times.
/// </summary>
internal sealed class ValueWriter(ByteWriter to, RespProtocol? replyProtocol, long bytesMax)
{
    public const byte False = 0, True = 1, Null = 2, Number = 3, Text = 4, Table = 5;
    public const int DepthMax = 140, StepsPerValue = 8;

    private const int BytesPerStep = 16;
    private const double Int64Limit = 9223372036854775808.0;

    private readonly Stack<IEnumerator<LuaValue>> _open = [];

    /// <summary>Whether a table has only been written in part.</summary>
    public bool IsInProgress => _open.Count > 0;

    /// <summary>
    /// Writes a value. For a table, it writes only the header, and <see cref="Continue"/> writes the rest.
    /// </summary>
    public void Begin(in LuaValue value, Heap heap)
    {
        Validate(value, _open.Count);
        heap.ChargeCpuSteps(StepsPerValue + ((value.Text?.Length ?? 0) / BytesPerStep));
        if (value.Table is { } table)
            Open(table, heap);
        else if (replyProtocol is { } protocol)
            Reply(value, protocol);
        else
            Encode(value);
    }

    /// <summary>
    /// Continues writing the unfinished tables until they are complete or the script's time slice ends. The tables must
    /// not change between calls.
    /// </summary>
    public void Continue(Heap heap)
    {
        while (_open.TryPeek(out IEnumerator<LuaValue>? innermost))
        {
            if (innermost.MoveNext())
                Begin(innermost.Current, heap);
            else
                _open.Pop().Dispose();
            if (heap.StepsLeft <= 0)
                return;
        }
    }

    private static IEnumerator<LuaValue> Items(LuaTable table, int count)
    {
        for (int index = 1; index <= count; index++)
            yield return table[index];
    }

    private static IEnumerator<LuaValue> KeysAndItems(LuaTable table)
    {
        for (LuaValue key = default; table.Next(key, out key, out LuaValue item);)
        {
            yield return key;
            yield return item;
        }
    }

    private void Open(LuaTable table, Heap heap)
    {
        heap.ChargeCpuSteps(table.ArrayPart.Length + table.HashPart.Length);
        int count = CountPairs(table, out bool isArray);
        if (replyProtocol is not { } protocol)
        {
            to.WriteByte(Table);
            to.WriteUInt32((uint)count);
        }
        else if (isArray)
        {
            to.ArrayHeader(count);
        }
        else
        {
            to.MapHeader(count, protocol);
        }
        _open.Push(isArray && replyProtocol is not null ? Items(table, count) : KeysAndItems(table));
    }

    private void Encode(in LuaValue value)
    {
        to.WriteByte(value.Object switch { LuaString => Text, LuaUserdata => Null, _ => value.IsNumber ? Number : value.IsTrue ? True : False });
        if (value.IsNumber)
            to.WriteUInt64(BitConverter.DoubleToUInt64Bits(value.Number));
        if (value.Text is { } text)
            to.WriteBlob(text.Bytes);
    }

    private void Reply(in LuaValue value, RespProtocol protocol)
    {
        if (value.Text is { } text)
            to.Bulk(text.Bytes);
        else if (value.IsBoolean)
            to.Boolean(value.IsTrue, protocol);
        else if (!value.IsNumber)
            to.Null(protocol);
        else if (Math.Abs(value.Number) < Int64Limit && Math.Truncate(value.Number) == value.Number)
            to.Integer((long)value.Number);
        else
            to.Double(value.Number, protocol);
    }

    /// <summary>
    /// Checks the value's type and depth, and the output's size. The output needs its own limit, because shared
    /// subtables can make it far larger than the script's memory.
    /// </summary>
    private void Validate(in LuaValue value, int depth)
    {
        if (to.Length + (long)(value.Text?.Length ?? 0) > bytesMax)
            throw LuaError.OutOfMemory();
        if (value.Object is LuaObject and not (LuaString or LuaTable or LuaUserdata))
            throw new LuaError($"a {value.TypeName} cannot be emitted or returned", ErrorPosition.None);
        if (depth == DepthMax)
            throw new LuaError($"a table that is emitted or returned is nested deeper than {DepthMax}, or "
                + "contains itself", ErrorPosition.None);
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
