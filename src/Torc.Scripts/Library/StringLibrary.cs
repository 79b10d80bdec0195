using Torc.Scripts.Running;
using Torc.Scripts.Values;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>string</c> library, except for pattern matching.</summary>
internal static class StringLibrary
{
    private const int BytesPerStep = 64, ResultsPerStep = 4;

    /// <summary>
    /// The signature of Lua bytecode. <c>string.dump</c> returns only this, because scripts cannot load bytecode
    /// anyway, as in Redis.
    /// </summary>
    private static readonly LuaString BytecodeSignature = LuaString.Constant("\x1BLua");

    public static void Add(LibraryTable table) => table
        .Add("byte", Bytes)
        .Add("char", FromBytes)
        .Add("dump", call => call.Function(1) is LuaClosure ? call.Return(BytecodeSignature) : throw new LuaError("unable to dump given function"))
        .Add("format", TextFormat.Run)
        .Add("len", call => call.Return(call.Text(1).Length))
        .Add("lower", call => SwitchCase(call, 'A', 'Z'))
        .Add("rep", Repeat)
        .Add("reverse", Reverse)
        .Add("sub", Slice)
        .Add("upper", call => SwitchCase(call, 'a', 'z'));

    public static int Slice(NativeCall call)
    {
        LuaString text = call.Text(1);
        int start = Math.Max(ToPosition(call.Integer(2), text.Length), 1), end = Math.Min(ToPosition(call.Integer(3, -1), text.Length), text.Length);
        if (start > end)
            return call.Return(LuaString.Empty);
        return call.Return(start == 1 && end == text.Length ? text : call.Heap.NewString(text.Bytes[(start - 1)..end]));
    }

    /// <summary>Converts a negative index, which counts from the end, to a 1-based position.</summary>
    private static int ToPosition(int index, int length) => index >= 0 ? index : Math.Max(length + index + 1, 0);

    private static byte[] Copy(NativeCall call)
    {
        LuaString text = call.Text(1);
        call.Heap.ChargeMemory(text.Length + LuaString.OverheadBytes);
        call.ChargeCpuSteps(text.Length / BytesPerStep);
        return text.Bytes.ToArray();
    }

    private static int Reverse(NativeCall call)
    {
        byte[] bytes = Copy(call);
        bytes.AsSpan().Reverse();
        return call.Return(Heap.WrapAsString(bytes));
    }

    /// <summary>
    /// Flips the case of the ASCII letters in the given range. As in the C locale, other bytes are unchanged.
    /// </summary>
    private static int SwitchCase(NativeCall call, char first, char last)
    {
        byte[] bytes = Copy(call);
        foreach (ref byte letter in bytes.AsSpan())
        {
            if (letter >= first && letter <= last)
                letter ^= 0x20;
        }
        return call.Return(Heap.WrapAsString(bytes));
    }

    private static int Bytes(NativeCall call)
    {
        LuaString text = call.Text(1);
        int first = call.Integer(2, 1), start = Math.Max(ToPosition(first, text.Length), 1);
        int end = Math.Min(ToPosition(call.Integer(3, start), text.Length), text.Length);
        call.CheckStackRoom(end - start, "string slice too long");
        for (int at = start; at <= end; at++)
            call.Push(text.Bytes[at - 1]);
        call.ChargeCpuSteps(Math.Max(end - start, 0) / ResultsPerStep);
        return call.Return();
    }

    private static int FromBytes(NativeCall call)
    {
        byte[] bytes = new byte[call.Count];
        for (int at = 0; at < bytes.Length; at++)
        {
            int value = call.Integer(at + 1);
            bytes[at] = value is >= 0 and <= 255 ? (byte)value : throw call.ArgumentError(at + 1, "invalid value");
        }
        return call.Return(call.Heap.NewString(bytes));
    }

    private static int Repeat(NativeCall call)
    {
        LuaString text = call.Text(1);
        long length = text.Length * (long)Math.Max(call.Integer(2), 0);
        if (length == 0)
            return call.Return(LuaString.Empty);
        call.Heap.ChargeMemory(length + LuaString.OverheadBytes);
        if (length > Array.MaxLength)
            throw LuaError.OutOfMemory();
        call.ChargeCpuSteps(length / BytesPerStep);
        byte[] repeated = GC.AllocateUninitializedArray<byte>((int)length);
        text.Bytes.CopyTo(repeated);
        for (int done = text.Length; done < repeated.Length; done *= 2)
            repeated.AsSpan(0, Math.Min(done, repeated.Length - done)).CopyTo(repeated.AsSpan(done));
        return call.Return(Heap.WrapAsString(repeated));
    }
}
