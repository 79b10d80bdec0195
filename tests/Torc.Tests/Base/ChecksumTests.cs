using System.Text;
using Torc.Base;

namespace Torc.Tests.Base;

public sealed class ChecksumTests
{
    private static readonly byte[] Digits = Encoding.ASCII.GetBytes("123456789");

    [Fact]
    public void Crc16_matches_Redis_Cluster()
    {
        Crc16.Compute(Digits).ShouldBe((ushort)0x31C3);
        Crc16.Compute([]).ShouldBe((ushort)0);
    }

    [Fact]
    public void Crc16_agrees_with_the_bitwise_definition_at_every_length()
    {
        var random = new SeededRandom(1);
        byte[] bytes = [.. Enumerable.Range(0, 200).Select(_ => (byte)random.Next())];
        int expected = 0;
        for (int length = 1; length <= bytes.Length; length++)
        {
            expected ^= bytes[length - 1] << 8;
            for (int bit = 0; bit < 8; bit++)
                expected = ((expected << 1) ^ ((expected & 0x8000) != 0 ? 0x1021 : 0)) & 0xFFFF;
            Crc16.Compute(bytes.AsSpan(0, length)).ShouldBe((ushort)expected, $"{length} bytes");
        }
    }

    [Fact]
    public void Crc32C_matches_the_test_vectors_of_RFC_3720()
    {
        Crc32C.Compute(Digits).ShouldBe(0xE3069283u);
        Crc32C.Compute(new byte[32]).ShouldBe(0x8A9136AAu);
        Crc32C.Compute([.. Enumerable.Repeat((byte)0xFF, 32)]).ShouldBe(0x62A8AB43u);
        Crc32C.Compute([.. Enumerable.Range(0, 32).Select(value => (byte)value)]).ShouldBe(0x46DD794Eu);
        Crc32C.Compute([]).ShouldBe(0u);
    }

    [Fact]
    public void Crc32C_can_be_computed_incrementally_from_any_split_point()
    {
        byte[] bytes = [.. Enumerable.Range(0, 40).Select(value => (byte)(value * 7))];
        uint expected = Crc32C.Compute(bytes);
        for (int cut = 0; cut <= bytes.Length; cut++)
            Crc32C.Compute(bytes.AsSpan(cut), Crc32C.Compute(bytes.AsSpan(0, cut))).ShouldBe(expected, $"cut at {cut}");
    }
}
