using System.Buffers.Binary;
using Torc.Commands.Dumps;

namespace Torc.Tests.Commands.Dumps;

/// <summary>A DUMP payload is untrusted input, and a few compressed bytes can claim to expand to gigabytes.</summary>
public class DumpReaderTests
{
    [Theory]
    [InlineData(5_000, true)]
    [InlineData(1_000, false)]
    public void Compressed_strings_are_expanded_only_up_to_the_limit(int expandedBytes, bool isTooLong)
    {
        byte[] compressed = new byte[60]; // in LZF, each pair of zero bytes expands to one zero byte
        byte[] dump = [0xC3, (byte)compressed.Length, 0x80, 0, 0, 0, 0, .. compressed, 9, 0, .. new byte[8]];
        BinaryPrimitives.WriteInt32BigEndian(dump.AsSpan(3), expandedBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(dump.AsSpan(dump.Length - 8), DumpChecksum.Of(dump.AsSpan(0, dump.Length - 8)));

        DumpReader.TryOpen(dump, expandedBytesMax: 2_000, out DumpReader reader).ShouldBeTrue();
        reader.Text();

        reader.Failed.ShouldBeTrue("the data does not expand to the declared length");
        reader.IsTooLong.ShouldBe(isTooLong);
    }
}
