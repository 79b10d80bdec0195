using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Inspection;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage;

public sealed class SegmentVerifierTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(50)]
    [InlineData(4_096)]
    public void A_changed_byte_is_reported_at_the_offset_of_its_record_for_any_input_chunk_size(int pieceBytes)
    {
        (byte[] segment, List<int> starts) = SealedSegment();
        Verify(segment, pieceBytes).ShouldBeNull();
        Verify(segment[..^1], pieceBytes).ShouldBe(starts[^1]);

        for (int offset = 0; offset < segment.Length; offset += 7)
        {
            segment[offset] ^= 1;
            Verify(segment, pieceBytes).ShouldBe(starts.FindLast(start => start <= offset), $"byte {offset}");
            segment[offset] ^= 1;
        }
    }

    private static int? Verify(byte[] segment, int pieceBytes)
    {
        var verifier = new SegmentVerifier(sequence: 1, segment.Length);
        foreach (byte[] piece in segment.Chunk(pieceBytes))
            verifier.Add(piece);
        return verifier.DamageOffset;
    }

    private static (byte[] Bytes, List<int> Starts) SealedSegment()
    {
        var disk = new CrashableDisk();
        var random = new SeededRandom(1);
        using var harness = new StoreHarness(disk, StoreHarness.Small());
        for (int key = 0; key < 100; key++)
            harness.Put(new Name(0, 0, $"{key}"), new Row(RecordFlags.None, 1, new string('v', random.Below(200))));
        harness.Flush();
        using IDiskFile file = disk.Open(FileNames.Segment(1));
        byte[] bytes = new byte[file.Length];
        file.Read(0, bytes).ShouldBe(DiskOutcome.Done);
        SegmentHeader.Read(bytes.AsSpan(0, SegmentHeader.Bytes), out SegmentHeader header);
        List<int> starts = [0];
        var walker = new RecordWalker(bytes, SegmentHeader.Bytes, header.LogId, sequence: 1);
        while (walker.Next() == WalkStep.Record)
            starts.Add(walker.Offset);
        return (bytes[..walker.End], starts);
    }
}
