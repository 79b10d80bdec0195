using System.Buffers.Binary;
using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>struct</c> library, which packs and unpacks numbers and strings in C binary layouts.</summary>
internal static class StructLibrary
{
    public static void Add(LibraryTable table) => table.Add("pack", Pack).Add("size", MeasureSize).Add("unpack", Unpack);

    private static int Pack(NativeCall call)
    {
        var format = new StructFormat(call, call.Text(1).Bytes);
        using var to = new TextBuilder(call.Heap);
        int argument = 2;
        while (format.Next())
        {
            to.WriteZeros(format.Padding(to.Length));
            switch (format.Option)
            {
                case 'b' or 'B' or 'h' or 'H' or 'l' or 'L' or 'T' or 'i' or 'I':
                    WriteInteger(to, Number(call, argument++), format.Size, format.IsBigEndian);
                    break;
                case 'f' or 'd':
                    WriteDouble(to, Number(call, argument++), format.Size, format.IsBigEndian);
                    break;
                case 'x':
                    to.WriteZeros(1);
                    break;
                case 'c' or 's':
                    LuaString text = call.Text(argument++);
                    int size = format.Size == 0 ? text.Length : format.Size;
                    if (text.Length < size)
                        throw call.ArgumentError(argument, "string too short");
                    to.Write(text.Bytes[..size]);
                    to.WriteZeros(format.Option == 's' ? 1 : 0);
                    break;
                default:
                    format.ApplyControlOption();
                    break;
            }
        }
        return call.Return(call.Heap.NewString(to.Written));
    }

    private static double Number(NativeCall call, int argument) =>
        argument <= call.Count ? call.Number(argument) : throw call.ArgumentError(argument, "number expected, got nil");

    /// <summary>
    /// Writes an integer of the given size. Bytes beyond the low eight are 0, even for a negative number.
    /// </summary>
    private static void WriteInteger(TextBuilder to, double value, int size, bool isBigEndian)
    {
        // The two limits are 2^63 and 2^64.
        ulong bits = value < 0 || value < 9.2233720368547758E18 ? (ulong)LuaArithmetic.ToInt64(value) : value < 1.8446744073709552E19 ? (ulong)value : 0;
        Span<byte> bytes = to.GetSpan(size);
        for (int at = 0; at < size; at++)
            bytes[isBigEndian ? size - 1 - at : at] = at < StructFormat.WordBytes ? (byte)(bits >> (at * 8)) : (byte)0;
        to.Advance(size);
    }

    private static void WriteDouble(TextBuilder to, double value, int size, bool isBigEndian)
    {
        Span<byte> bytes = to.GetSpan(size);
        if (size == sizeof(double))
            BinaryPrimitives.WriteDoubleLittleEndian(bytes, value);
        else
            BinaryPrimitives.WriteSingleLittleEndian(bytes, (float)value);
        if (isBigEndian)
            bytes.Reverse();
        to.Advance(size);
    }

    private static int MeasureSize(NativeCall call)
    {
        var format = new StructFormat(call, call.Text(1).Bytes);
        long total = 0;
        while (format.Next())
        {
            if (format.Option == 's')
                throw call.ArgumentError(1, "option 's' has no fixed size");
            if (format.Option == 'c' && format.Size == 0)
                throw call.ArgumentError(1, "option 'c0' has no fixed size");
            total += format.Padding(total) + format.Size;
            if (!char.IsAsciiLetterOrDigit(format.Option))
                format.ApplyControlOption();
        }
        return call.Return(total);
    }

    private static int Unpack(NativeCall call)
    {
        var format = new StructFormat(call, call.Text(1).Bytes);
        ReadOnlySpan<byte> data = call.Text(2).Bytes;
        int offset = call.Integer(3, 1);
        if (offset == 0)
            throw call.ArgumentError(3, "offset must be 1 or greater");
        long at = offset < 0 ? long.MaxValue / 2 : offset - 1;
        var values = new List<LuaValue>();
        while (format.Next())
        {
            call.Heap.ChargeMemory(NativeCall.ListedResultBytes);
            at += format.Padding(at);
            ReadOnlySpan<byte> bytes = Take(call, data, at, format.Size);
            at += format.Size;
            switch (format.Option)
            {
                case 'b' or 'B' or 'h' or 'H' or 'l' or 'L' or 'T' or 'i' or 'I':
                    values.Add(ReadInteger(bytes, format.IsBigEndian, format.IsSigned));
                    break;
                case 'f' or 'd':
                    values.Add(ReadDouble(bytes, format.IsBigEndian));
                    break;
                case 'x':
                    break;
                case 'c':
                    if (format.Size == 0)
                    {
                        bytes = Take(call, data, at, TakeSize(values, call.Heap));
                        at += bytes.Length;
                    }
                    values.Add(call.Heap.NewString(bytes));
                    break;
                case 's':
                    ReadOnlySpan<byte> rest = data[(int)at..];
                    int end = rest.IndexOf((byte)0);
                    values.Add(call.Heap.NewString(end >= 0 ? rest[..end] : throw new LuaError("unfinished string in data")));
                    at += end + 1;
                    break;
                default:
                    format.ApplyControlOption();
                    break;
            }
        }
        foreach (LuaValue value in values)
            call.Push(value);
        return call.Return(at + 1);
    }

    private static ReadOnlySpan<byte> Take(NativeCall call, ReadOnlySpan<byte> data, long at, long size) =>
        size >= 0 && at <= data.Length - size ? data.Slice((int)at, (int)size) : throw call.ArgumentError(2, "data string too short");

    /// <summary>
    /// Removes and returns the previously unpacked number, which the option <c>c0</c> uses as its length.
    /// </summary>
    private static long TakeSize(List<LuaValue> values, Heap heap)
    {
        if (values.Count == 0 || !NumberText.TryConvert(values[^1], heap, out double size))
            throw new LuaError("format 'c0' needs a previous size");
        values.RemoveAt(values.Count - 1);
        return LuaArithmetic.ToInt64(size);
    }

    private static double ReadInteger(ReadOnlySpan<byte> bytes, bool isBigEndian, bool isSigned)
    {
        ulong value = 0;
        for (int at = Math.Min(bytes.Length, StructFormat.WordBytes) - 1; at >= 0; at--)
            value = value << 8 | bytes[isBigEndian ? bytes.Length - 1 - at : at];
        int unused = Math.Max(0, 64 - bytes.Length * 8);
        return isSigned ? (long)(value << unused) >> unused : value;
    }

    private static double ReadDouble(ReadOnlySpan<byte> bytes, bool isBigEndian) => (bytes.Length == sizeof(double), isBigEndian) switch
    {
        (true, true) => BinaryPrimitives.ReadDoubleBigEndian(bytes),
        (true, false) => BinaryPrimitives.ReadDoubleLittleEndian(bytes),
        (false, true) => BinaryPrimitives.ReadSingleBigEndian(bytes),
        _ => BinaryPrimitives.ReadSingleLittleEndian(bytes),
    };
}
