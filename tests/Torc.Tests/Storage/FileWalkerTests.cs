using Torc.Base;
using Torc.Simulator.Disks;
using Torc.Storage;
using Torc.Storage.Disk;
using Torc.Storage.Records;
using Torc.Storage.Segments;

namespace Torc.Tests.Storage;

public sealed class FileWalkerTests
{
    private const ulong LogId = 7;
    private const long Sequence = 3;

    [Theory]
    [InlineData(64)]
    [InlineData(1_000)]
    [InlineData(1 << 20)]
    public void Reading_a_file_through_a_buffer_finds_the_same_records_and_corruption_as_in_memory(int windowBytes)
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            byte[] bytes = DamagedSegment(new SeededRandom(seed));
            new CrashableDisk().Create("segment", 0, out IDiskFile? created).ShouldBe(DiskOutcome.Done);
            using IDiskFile file = created!;
            file.Write(0, bytes).ShouldBe(DiskOutcome.Done);
            var expected = new RecordWalker(bytes, SegmentHeader.Bytes, LogId, Sequence);
            using var walker = new FileWalker(file, bytes.Length, LogId, Sequence, windowBytes);

            for (WalkStep step = WalkStep.Record; step != WalkStep.End;)
            {
                step = expected.Next();
                (walker.Next(), walker.Offset, walker.End)
                    .ShouldBe((step, expected.Offset, expected.End), $"seed {seed}");
                if (step == WalkStep.Record)
                    walker.Record.SequenceEqual(expected.Record).ShouldBeTrue($"seed {seed}");
            }
        }
    }

    private static byte[] DamagedSegment(SeededRandom random)
    {
        byte[] bytes = new byte[40_000];
        int offset = SegmentHeader.Bytes;
        while (offset < bytes.Length - 4_000)
        {
            byte[] row = new byte[random.Below(random.Chance(0.1) ? 3_000 : 100)];
            var header = new RecordHeader(RecordKind.Put, RecordFlags.None, 0, 0, UInt128.One, 3, row.Length);
            Span<byte> record = bytes.AsSpan(offset, header.Size);
            RecordCodec.Write(record, header, "key"u8, row);
            RecordCodec.WriteChecksum(record, RecordCodec.ChecksumSeed(LogId, Sequence, offset));
            if (random.Chance(0.1))
                record[random.Below(RecordCodec.HeaderBytes)] ^= (byte)(1 << random.Below(8));
            offset += header.Size;
        }
        return bytes;
    }
}
