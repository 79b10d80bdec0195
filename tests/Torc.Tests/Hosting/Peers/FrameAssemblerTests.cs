using Torc.Base;
using Torc.Hosting.Peers;
using Torc.Node.Cluster.Messages;

namespace Torc.Tests.Hosting.Peers;

public sealed class FrameAssemblerTests
{
    [Fact]
    public void Frames_are_reassembled_when_split_at_any_byte()
    {
        byte[] bytes = [.. Frame(3), .. Frame(0), .. Frame(40)];
        for (int cut = 0; cut <= bytes.Length; cut++)
        {
            using var assembler = new FrameAssembler();
            List<byte[]> frames = [.. Feed(assembler, bytes.AsSpan(0, cut)), .. Feed(assembler, bytes.AsSpan(cut))];
            frames.Select(static frame => frame.Length - PeerFrame.MessageHeaderBytes).ShouldBe([3, 0, 40], $"cut at {cut}");
            assembler.AtStart.ShouldBeTrue();
        }
    }

    [Fact]
    public void A_frame_with_any_flipped_bit_is_never_delivered()
    {
        byte[] intact = Frame(20);
        for (int bit = 0; bit < intact.Length * 8; bit++)
        {
            byte[] damaged = [.. intact];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            using var assembler = new FrameAssembler();
            ReadOnlySpan<byte> rest = damaged;
            assembler.Read(ref rest, out _).ShouldNotBe(FrameOutcome.Frame, $"bit {bit}");
        }
    }

    [Theory]
    [InlineData(0u)]
    [InlineData((uint)PeerFrame.LengthMax + 1)]
    [InlineData(uint.MaxValue)]
    public void A_length_that_is_not_allowed_is_refused_from_the_header_alone(uint length)
    {
        using var assembler = new FrameAssembler();
        ReadOnlySpan<byte> header = Header(length);
        assembler.Read(ref header, out _).ShouldBe(FrameOutcome.BadLength);
    }

    [Fact]
    public void A_declared_length_allocates_no_memory_before_the_body_arrives()
    {
        using var assembler = new FrameAssembler();
        long before = GC.GetAllocatedBytesForCurrentThread();
        ReadOnlySpan<byte> header = Header(PeerFrame.LengthMax);
        assembler.Read(ref header, out _).ShouldBe(FrameOutcome.NeedMore);
        (GC.GetAllocatedBytesForCurrentThread() - before).ShouldBeLessThan(64 * 1024);
    }

    internal static byte[] Frame(int bodyBytes, ushort partition = 7)
    {
        var buffer = new PeerBuffer();
        buffer.Begin(PeerMessageKind.Read, partition).Write(new byte[bodyBytes]);
        buffer.End();
        return buffer.Seal().ToArray();
    }

    private static byte[] Header(uint length)
    {
        using var header = new ByteWriter();
        header.WriteUInt32(length);
        header.WriteUInt32(0);
        return header.Written.ToArray();
    }

    private static List<byte[]> Feed(FrameAssembler assembler, ReadOnlySpan<byte> bytes)
    {
        var frames = new List<byte[]>();
        while (!bytes.IsEmpty)
        {
            FrameOutcome outcome = assembler.Read(ref bytes, out ByteWriter? messages);
            outcome.ShouldBeOneOf(FrameOutcome.Frame, FrameOutcome.NeedMore);
            if (outcome == FrameOutcome.Frame)
                frames.Add(messages!.Written.ToArray());
        }
        return frames;
    }
}
