using System.Buffers.Binary;
using Torc.Base;

namespace Torc.Tests.Base;

public sealed class Unsigned128Tests
{
    private static readonly ulong[] Halves = [0, 1, 2, long.MaxValue, 1UL << 63, ulong.MaxValue - 1, ulong.MaxValue];

    [Fact]
    public void Comparison_addition_and_encoding_match_UInt128()
    {
        UInt128[] numbers = [.. Halves.SelectMany(_ => Halves, static (high, low) => new UInt128(high, low))];
        byte[] bytes = new byte[16];
        foreach (UInt128 expected in numbers)
        {
            Unsigned128 number = expected;
            number.WriteLittleEndian(bytes);
            BinaryPrimitives.ReadUInt128LittleEndian(bytes).ShouldBe(expected);
            Unsigned128.ReadLittleEndian(bytes).ShouldBe(number);
            foreach (ulong addend in Halves)
                ((UInt128)(number + addend)).ShouldBe(expected + addend);
            foreach (UInt128 other in numbers)
            {
                number.CompareTo(other).ShouldBe(expected.CompareTo(other));
                (number <= other, number >= other).ShouldBe((expected <= other, expected >= other));
                (number > other).ShouldBe(expected > other);
            }
        }
    }
}
