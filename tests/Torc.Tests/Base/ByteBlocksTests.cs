using System.Buffers;
using Torc.Base;

namespace Torc.Tests.Base;

public sealed class ByteBlocksTests
{
    [Theory]
    [InlineData(1UL)]
    [InlineData(2UL)]
    public void Bytes_are_read_in_the_order_in_which_they_were_written(ulong seed)
    {
        const int rounds = 2_000, bytesMax = 200_000;
        var random = new SeededRandom(seed);
        using var blocks = new ByteBlocks();
        var model = new Queue<byte>();
        byte next = 0;
        for (int round = 0; round < rounds; round++)
        {
            byte[] bytes = new byte[random.Chance(0.9) ? random.Below(3_000) : random.Below(bytesMax)];
            foreach (ref byte each in bytes.AsSpan())
                model.Enqueue(each = next++);
            blocks.Write(bytes);
            var taken = new ArrayBufferWriter<byte>();
            int wanted = random.Below(random.Chance(0.5) ? 5_000 : bytesMax);
            blocks.MoveTo(taken, wanted).ShouldBe(Math.Min(wanted, model.Count), $"seed {seed}, round {round}");
            foreach (byte each in taken.WrittenSpan)
            {
                if (each != model.Dequeue())
                    throw new InvalidOperationException($"seed {seed}, round {round}: a byte is out of order");
            }
            blocks.Length.ShouldBe(model.Count);
        }
    }

    /// <summary>Uses the round that allocated least, because concurrent tests share the buffer pool.</summary>
    [Fact]
    public void Writing_and_draining_megabytes_reuses_pooled_buffers()
    {
        byte[] bytes = [.. Enumerable.Range(0, 12 << 20).Select(static at => (byte)(at % 251))];
        using var blocks = new ByteBlocks();
        var taken = new ArrayBufferWriter<byte>(bytes.Length);
        long least = long.MaxValue;
        for (int round = 0; round < 5; round++)
        {
            taken.ResetWrittenCount();
            long before = GC.GetAllocatedBytesForCurrentThread();
            blocks.Write(bytes);
            blocks.MoveTo(taken, bytes.Length);
            least = Math.Min(least, GC.GetAllocatedBytesForCurrentThread() - before);
            taken.WrittenSpan.SequenceEqual(bytes).ShouldBeTrue();
        }
        least.ShouldBeLessThan(1 << 20);
    }

    [Fact]
    public void Dispose_discards_the_contents_and_leaves_the_buffer_usable()
    {
        using var blocks = new ByteBlocks();
        blocks.Write(new byte[1 << 20]);
        blocks.Dispose();
        blocks.Length.ShouldBe(0);
        blocks.Write("again"u8);
        var taken = new ArrayBufferWriter<byte>();
        blocks.MoveTo(taken, 100).ShouldBe(5);
        taken.WrittenSpan.SequenceEqual("again"u8).ShouldBeTrue();
    }
}
