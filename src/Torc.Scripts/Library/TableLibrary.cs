using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>table</c> library.</summary>
internal static class TableLibrary
{
    private const int ItemsPerStep = 4;

    /// <summary>Longer strings are sorted in Lua, which charges each comparison by length and can pause.</summary>
    private const int SortedTextBytesMax = 1024;

    public static void Add(LibraryTable table, Prelude prelude) => table
        .Add("concat", Concat)
        .Add("foreach", call => call.Table(1) is not null && call.Function(2) is not null ? NativeFunction.ForwardToLua : 0, upvalue: prelude.ForEach)
        .Add("foreachi", call => call.Table(1) is not null && call.Function(2) is not null ? NativeFunction.ForwardToLua : 0, upvalue: prelude.ForEachItem)
        .Add("getn", call => call.Return(call.Table(1).Length()))
        .Add("insert", Insert, upvalue: prelude.Insert)
        .Add("maxn", FindLargestKey)
        .Add("remove", Remove, upvalue: prelude.Remove)
        .Add("setn", call => call.Table(1) is null ? 0 : throw new LuaError("'setn' is obsolete"))
        .Add("sort", Sort, upvalue: prelude.Sort);

    public static int Concat(NativeCall call)
    {
        LuaTable table = call.Table(1);
        LuaString separator = call[2].IsNil ? LuaString.Empty : call.Text(2);
        int first = call.Integer(3, 1), last = call[4].IsNil ? table.Length() : call.Integer(4);
        using var to = new TextBuilder(call.Heap);
        for (int at = first; at <= last; at++)
        {
            if (at % ItemsPerStep == 0)
                call.ChargeCpuSteps(1);
            LuaValue value = table[at];
            if (value.IsNumber)
                to.Advance(NumberText.Format(value.Number, to.GetSpan(40)));
            else if (value.Object is LuaString text)
                to.Write(text.Bytes);
            else
                throw new LuaError($"invalid value ({value.TypeName}) at index {at} in table for 'concat'");
            if (at == last)
                break; // also avoids an overflow if last is int.MaxValue
            to.Write(separator.Bytes);
        }
        call.ChargeCpuSteps(to.Length / 64);
        return call.Return(call.Heap.NewString(to.Written));
    }

    private static int Insert(NativeCall call)
    {
        LuaTable table = call.Table(1);
        int end = table.Length() + 1, position = end;
        if (call.Count is not (2 or 3))
            throw new LuaError("wrong number of arguments to 'insert'");
        if (call.Count == 3)
            position = call.Integer(2);
        end = Math.Max(end, position);
        call.WritableTable(1);
        if (HasHole(table, position, end))
            return NativeFunction.ForwardToLua;
        call.ChargeCpuSteps((end - position) / ItemsPerStep);
        for (int at = end; at > position; at--)
            table[at] = table[at - 1];
        table[position] = call[call.Count];
        return 0;
    }

    private static int Remove(NativeCall call)
    {
        LuaTable table = call.Table(1);
        int end = table.Length(), position = call.Integer(2, end);
        if (position < 1 || position > end)
            return 0;
        call.WritableTable(1);
        if (HasHole(table, position, end))
            return NativeFunction.ForwardToLua;
        LuaValue removed = table[position];
        call.ChargeCpuSteps((end - position) / ItemsPerStep);
        for (int at = position; at < end; at++)
            table[at] = table[at + 1];
        table[end] = default;
        return call.Return(removed);
    }

    /// <summary>
    /// Whether an index from <paramref name="first"/> up to, but not including, <paramref name="end"/> has no value.
    /// Such a range can span billions of indexes in a tiny table, so it is shifted in Lua, which can pause.
    /// </summary>
    private static bool HasHole(LuaTable table, int first, int end)
    {
        for (int at = first; at < end; at++)
        {
            if (table[at].IsNil)
                return true;
        }
        return false;
    }

    private static int FindLargestKey(NativeCall call)
    {
        LuaTable table = call.Table(1);
        double largest = 0;
        for (int at = table.ArrayPart.Length; at > 0 && largest == 0; at--)
            largest = table.ArrayPart[at - 1].IsNil ? 0 : at;
        foreach (ref readonly TableNode node in table.HashPart)
        {
            if (node.Key.IsNumber && !node.Value.IsNil)
                largest = Math.Max(largest, node.Key.Number);
        }
        call.ChargeCpuSteps((table.ArrayPart.Length + table.HashPart.Length) / ItemsPerStep);
        return call.Return(largest);
    }

    /// <summary>
    /// Sorts an array of only numbers or short strings natively, because the result cannot depend on the algorithm.
    /// Other cases, including a custom comparator, are forwarded to the Lua implementation in <see cref="Prelude"/>.
    /// </summary>
    private static int Sort(NativeCall call)
    {
        LuaTable table = call.Table(1);
        if (!call[2].IsNil)
            call.Function(2);
        call.WritableTable(1);
        int count = table.Length();
        if (!call[2].IsNil || count < 2 || count > table.ArrayPart.Length)
            return NativeFunction.ForwardToLua;
        ReadOnlySpan<LuaValue> items = table.ArrayPart[..count];
        call.ChargeCpuSteps(count / ItemsPerStep);
        bool areNumbers = items[0].IsNumber;
        foreach (ref readonly LuaValue item in items)
        {
            bool isSortable = areNumbers
                ? item.IsNumber && !double.IsNaN(item.Number)
                : item.Text is { Length: <= SortedTextBytesMax };
            if (!isSortable)
                return NativeFunction.ForwardToLua;
        }
        call.ChargeCpuSteps((long)count * System.Numerics.BitOperations.Log2((uint)count) / ItemsPerStep);
        LuaValue[] sorted = items.ToArray();
        if (areNumbers)
            sorted.AsSpan().Sort(static (left, right) => left.Number.CompareTo(right.Number));
        else
            sorted.AsSpan().Sort(static (left, right) => left.Text!.Bytes.SequenceCompareTo(right.Text!.Bytes));
        for (int at = 0; at < count; at++)
            table[at + 1] = sorted[at];
        return 0;
    }
}
