using Torc.Commands.Dumps;

namespace Torc.Commands.Sketches;

/// <summary>Dumps a range of a <see cref="BlockRow"/> as a module's text item.</summary>
internal static class BlockDump
{
    private const int BlockBytes = BlockRow.BlockBytes, LzfLiteralBytesMax = 32;

    /// <summary>A block of zeros in LZF: one literal zero, and a reference that repeats it.</summary>
    private static ReadOnlySpan<byte> LzfEmptyBlock => [0, 0, 0xE0, BlockBytes - 10, 0];

    /// <summary>Compresses a mostly empty range, because its dump would be up to 64 times its stored size.</summary>
    public static void WriteBlocksItem(this ByteWriter to, scoped in BlockRow row, int offset, int length)
    {
        to.WriteByte(ModuleItems.TextOpcode);
        int usedBytes = 0;
        for (int block = offset / BlockBytes; block < BlockRow.BlocksFor(offset + length); block++)
            usedBytes += row.Block(block).Length;
        if (usedBytes + BlockBytes > length / 2)
        {
            DumpWriter.Number(to, (ulong)length);
            Copy(to, row, offset, length);
            return;
        }
        using var compressed = new ByteWriter();
        Compress(compressed, row, offset, offset + length);
        to.WriteByte(DumpReader.CompressedMarker);
        DumpWriter.Number(to, (ulong)compressed.Length);
        DumpWriter.Number(to, (ulong)length);
        to.Write(compressed.Written);
    }

    private static void Compress(ByteWriter to, scoped in BlockRow row, int offset, int end)
    {
        for (int count; offset < end; offset += count)
        {
            count = Math.Min(end - offset, BlockBytes - (offset % BlockBytes));
            if (count == BlockBytes && row.Block(offset / BlockBytes).IsEmpty)
            {
                to.Write(LzfEmptyBlock);
                continue;
            }
            count = Math.Min(count, LzfLiteralBytesMax);
            to.WriteByte((byte)(count - 1));
            Copy(to, row, offset, count);
        }
    }

    private static void Copy(ByteWriter to, scoped in BlockRow row, int offset, int count)
    {
        row.CopyTo(offset, to.GetSpan(count)[..count]);
        to.Advance(count);
    }
}
