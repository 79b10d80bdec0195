using System.Buffers.Binary;
using System.Numerics;
using Torc.Scripts.Running;

namespace Torc.Scripts.Library;

/// <summary>Lua's <c>bit</c> library: bitwise operations on signed 32-bit integers.</summary>
internal static class BitLibrary
{
    // 2^52 + 2^51. Adding it to a double leaves the value, rounded to even, in the low bits of the mantissa.
    private const double Shifter = 6755399441055744.0;

    public static void Add(LibraryTable table) => table
        .Add("arshift", call => call.Return(Bits(call, 1) >> (Bits(call, 2) & 31)))
        .Add("band", call => Fold(call, static (left, right) => left & right))
        .Add("bnot", call => call.Return(~Bits(call, 1)))
        .Add("bor", call => Fold(call, static (left, right) => left | right))
        .Add("bswap", call => call.Return(BinaryPrimitives.ReverseEndianness(Bits(call, 1))))
        .Add("bxor", call => Fold(call, static (left, right) => left ^ right))
        .Add("lshift", call => call.Return(Bits(call, 1) << (Bits(call, 2) & 31)))
        .Add("rol", call => call.Return((int)BitOperations.RotateLeft((uint)Bits(call, 1), Bits(call, 2) & 31)))
        .Add("ror", call => call.Return((int)BitOperations.RotateRight((uint)Bits(call, 1), Bits(call, 2) & 31)))
        .Add("rshift", call => call.Return((int)((uint)Bits(call, 1) >> (Bits(call, 2) & 31))))
        .Add("tobit", call => call.Return(Bits(call, 1)))
        .Add("tohex", ToHex);

    private static int Bits(NativeCall call, int argument) => (int)BitConverter.DoubleToInt64Bits(call.Number(argument) + Shifter);

    private static int Fold(NativeCall call, Func<int, int, int> operation)
    {
        int result = Bits(call, 1);
        for (int at = 2; at <= call.Count; at++)
            result = operation(result, Bits(call, at));
        return call.Return(result);
    }

    private static int ToHex(NativeCall call)
    {
        uint value = (uint)Bits(call, 1);
        int digits = call[2].IsNil ? 8 : Bits(call, 2);
        bool isUpper = digits < 0;
        digits = (int)Math.Min(Math.Abs((long)digits), 8);
        string text = value.ToString(isUpper ? "X8" : "x8", System.Globalization.CultureInfo.InvariantCulture);
        return call.Return(call.Heap.NewString(text[(8 - digits)..]));
    }
}
