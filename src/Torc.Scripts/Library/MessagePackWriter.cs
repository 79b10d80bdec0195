using System.Buffers.Binary;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>
/// Encodes Lua values in their shortest MessagePack form. Unsupported values, such as functions, and tables that are
/// nested too deeply become nil. The hexadecimal numbers are the type bytes of the MessagePack specification.
/// </summary>
internal ref struct MessagePackWriter(NativeCall call, TextBuilder to)
{
    private const int DepthMax = 16;

    /// <summary>Lets a table that occurs again be copied from its earlier output.</summary>
    private WrittenTables _tables = new(DepthMax);

    public void Write(in LuaValue value, int depth)
    {
        if (value.Object is LuaString text)
        {
            WriteHeader(text.Length, 0xA0, 32, 0xD9);
            to.Write(text.Bytes);
        }
        else if (value.IsNumber)
        {
            WriteNumber(value.Number);
        }
        else if (value.Object is LuaTable table)
        {
            WriteOrRepeat(table, depth);
        }
        else
        {
            to.WriteByte(value.IsBoolean ? (value.IsTrue ? (byte)0xC3 : (byte)0xC2) : (byte)0xC0);
        }
    }

    private void WriteOrRepeat(LuaTable table, int depth)
    {
        if (_tables.TryFind(table, depth, out Range bytes))
        {
            to.AppendCopyOf(bytes);
            return;
        }
        var opened = _tables.Open(table, depth, to.Length);
        if (depth < DepthMax)
            WriteTable(table, depth + 1);
        else
            to.WriteByte(0xC0);
        _tables.Close(table, depth, opened, to.Length);
    }

    private void WriteTable(LuaTable table, int depth)
    {
        (int count, bool isArray) = Measure(table);
        call.ChargeCpuSteps(1 + count);
        if (isArray)
        {
            WriteHeader(count, 0x90, 16, 0xDB);
            for (int index = 1; index <= count; index++)
                Write(table[index], depth);
            return;
        }
        WriteHeader(count, 0x80, 16, 0xDD);
        for (LuaValue key = default; table.Next(key, out key, out LuaValue value);)
        {
            Write(key, depth);
            Write(value, depth);
        }
    }

    private static (int Count, bool IsArray) Measure(LuaTable table)
    {
        int count = 0;
        double last = 0;
        bool isArray = true;
        for (LuaValue key = default; table.Next(key, out key, out _); count++)
        {
            isArray &= key.IsNumber && key.Number > 0 && Math.Floor(key.Number) == key.Number;
            last = Math.Max(last, key.IsNumber ? key.Number : 0);
        }
        return (count, isArray && last == count);
    }

    /// <summary>
    /// Writes the header of a string, array or map. A small count is part of the type byte. A larger count follows it
    /// in 1, 2 or 4 bytes, where only strings have the 1-byte form.
    /// </summary>
    private void WriteHeader(int count, int fixType, int fixCountLimit, int sizedTypeBase)
    {
        if (count < fixCountLimit)
            to.WriteByte((byte)(fixType | count));
        else if (count <= byte.MaxValue && sizedTypeBase == 0xD9)
            to.Write([(byte)sizedTypeBase, (byte)count]);
        else if (count <= ushort.MaxValue)
            WriteInteger((byte)(sizedTypeBase + 1), (ulong)count, 2);
        else
            WriteInteger((byte)(sizedTypeBase + 2), (ulong)count, 4);
    }

    private void WriteNumber(double value)
    {
        if (value is >= long.MinValue and < 9.2233720368547758E18 && Math.Truncate(value) == value)
        {
            WriteInteger((long)value);
        }
        else if ((float)value == value)
        {
            WriteInteger(0xCA, BitConverter.SingleToUInt32Bits((float)value), 4);
        }
        else
        {
            WriteInteger(0xCB, BitConverter.DoubleToUInt64Bits(value), 8);
        }
    }

    private void WriteInteger(long value)
    {
        if (value is >= -32 and <= 127)
            to.WriteByte((byte)value);
        else if (value is >= 0 and <= byte.MaxValue or < 0 and >= sbyte.MinValue)
            WriteInteger(value < 0 ? (byte)0xD0 : (byte)0xCC, (ulong)value, 1);
        else if (value is >= 0 and <= ushort.MaxValue or < 0 and >= short.MinValue)
            WriteInteger(value < 0 ? (byte)0xD1 : (byte)0xCD, (ulong)value, 2);
        else if (value is >= 0 and <= uint.MaxValue or < 0 and >= int.MinValue)
            WriteInteger(value < 0 ? (byte)0xD2 : (byte)0xCE, (ulong)value, 4);
        else
            WriteInteger(value < 0 ? (byte)0xD3 : (byte)0xCF, (ulong)value, 8);
    }

    private void WriteInteger(byte typeByte, ulong value, int length)
    {
        Span<byte> bytes = stackalloc byte[8];
        BinaryPrimitives.WriteUInt64BigEndian(bytes, value);
        to.WriteByte(typeByte);
        to.Write(bytes[(8 - length)..]);
    }
}
