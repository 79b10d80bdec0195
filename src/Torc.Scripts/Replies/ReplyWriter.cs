using System.Runtime.CompilerServices;
using Torc.Base;
using Torc.Protocols.Resp;
using Torc.Scripts.Values;

namespace Torc.Scripts.Replies;

/// <summary>
/// Converts a script's return value into a RESP reply. As in Redis, numbers are truncated to integers, and the first
/// nil ends an array.
/// </summary>
internal sealed class ReplyWriter(ByteWriter to, Heap heap)
{
    /// <summary>The nesting depth at which a reply reports Lua's stack limit.</summary>
    private const int DepthMax = 7995;
    private const int ChargeIntervalBytes = 1 << 16;

    private long _charged;
    private WrittenTables _writtenTables;

    /// <summary>The number of tables and table slots that were traversed for the last reply.</summary>
    public long SlotsWalked { get; private set; }

    /// <summary>The client's RESP version.</summary>
    public RespProtocol Protocol { get; set; }

    /// <summary>
    /// The RESP version that the script selected with <c>redis.setresp</c>, which determines how booleans are
    /// converted.
    /// </summary>
    public RespProtocol ScriptProtocol { get; set; }

    public void Write(in LuaValue value)
    {
        _charged = 0;
        _writtenTables = new WrittenTables(DepthMax);
        try
        {
            Write(value, 0);
        }
        finally
        {
            SlotsWalked = _writtenTables.SlotsTraversed;
            _writtenTables = default;
        }
    }

    private void Write(in LuaValue value, int depth)
    {
        if (to.Length - _charged > ChargeIntervalBytes)
        {
            heap.ChargeMemory(to.Length - _charged);
            _charged = to.Length;
        }
        if (value.Object is LuaString text)
            to.Bulk(text.Bytes);
        else if (value.IsNumber)
            to.Integer(LuaArithmetic.ToInt64(value.Number));
        else if (value.Object is LuaTable table)
            WriteOrRepeat(table, depth);
        else if (value.IsBoolean)
            WriteBoolean(value.IsTrue);
        else
            to.Null(Protocol);
    }

    private void WriteBoolean(bool value)
    {
        if (ScriptProtocol == RespProtocol.Resp3)
            to.Boolean(value, Protocol);
        else if (value)
            to.Integer(1);
        else
            to.Null(Protocol);
    }

    /// <summary>Writes a table, or copies its earlier output if the same table was already written.</summary>
    private void WriteOrRepeat(LuaTable table, int depth)
    {
        if (_writtenTables.TryFind(table, depth, out Range bytes))
        {
            Repeat(bytes);
            return;
        }
        if (_writtenTables.IsOverBudget)
            throw new LuaError("reached lua stack limit");
        var opened = _writtenTables.Open(table, depth, to.Length);
        WriteTable(table, depth);
        _writtenTables.Close(table, depth, opened, to.Length);
    }

    private void Repeat(Range part)
    {
        int length = to.Written[part].Length;
        heap.ChargeMemory(length);
        _charged += length;
        Span<byte> room = to.GetSpan(length);
        to.Written[part].CopyTo(room);
        to.Advance(length);
    }

    private void WriteTable(LuaTable table, int depth)
    {
        if (depth >= DepthMax || !RuntimeHelpers.TryEnsureSufficientExecutionStack())
            to.Error("ERR reached lua stack limit");
        else if (table.HashPart.IsEmpty)
            WriteArray(table, depth);
        else if (TryWriteScalar(table))
            return;
        else if (table[ReplyNames.Map].Object is LuaTable map)
            WritePairs(map, depth, isMap: true);
        else if (table[ReplyNames.Set].Object is LuaTable set)
            WritePairs(set, depth, isMap: false);
        else
            WriteArray(table, depth);
    }

    /// <summary>
    /// Writes a table that represents a single value, such as an error. It is kept out of the recursive
    /// <see cref="WriteTable"/>, so that the stack frame of that method stays small.
    /// </summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private bool TryWriteScalar(LuaTable table)
    {
        if (table[ReplyNames.Err].Object is LuaString error)
            to.Error(error.Bytes.TrimEnd("\r\n"u8));
        else if (table[ReplyNames.Ok].Object is LuaString status)
            to.SimpleString(status.Bytes);
        else if (table[ReplyNames.Double] is { IsNumber: true } number)
            to.Double(number.Number, Protocol);
        else if (table[ReplyNames.BigNumber].Object is LuaString digits)
            to.BigNumber(digits.Bytes, Protocol);
        else if (table[ReplyNames.Verbatim].Object is LuaTable parts
            && parts[ReplyNames.Format].Object is LuaString format
            && parts[ReplyNames.String].Object is LuaString text)
            to.VerbatimString([.. format.Bytes[..Math.Min(format.Length, 3)], .. "   "u8[Math.Min(format.Length, 3)..]], text.Bytes, Protocol);
        else
            return false;
        return true;
    }

    private void WriteArray(LuaTable table, int depth)
    {
        int count = 0;
        while (!table[count + 1].IsNil)
            count++;
        to.ArrayHeader(count);
        for (int index = 1; index <= count; index++)
            Write(table[index], depth + 1);
    }

    private void WritePairs(LuaTable table, int depth, bool isMap)
    {
        int count = 0;
        for (LuaValue key = default; table.Next(key, out key, out _);)
            count++;
        if (isMap)
            to.MapHeader(count, Protocol);
        else
            to.SetHeader(count, Protocol);
        for (LuaValue key = default; table.Next(key, out key, out LuaValue value);)
        {
            Write(key, depth + 1);
            if (isMap)
                Write(value, depth + 1);
        }
    }
}
