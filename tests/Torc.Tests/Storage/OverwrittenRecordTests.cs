using Torc.Storage;
using Torc.Storage.Records;

namespace Torc.Tests.Storage;

/// <summary>
/// In a memory-only store, a record can be overwritten in place while compaction iterates over its segment on another
/// thread.
/// </summary>
public sealed class OverwrittenRecordTests
{
    [Fact]
    public async Task A_concurrent_reader_always_sees_a_length_that_leads_to_a_record_boundary()
    {
        const int slotBytes = 128, rounds = 300_000;
        byte[] slot = new byte[slotBytes];
        byte[] row = new byte[slotBytes];
        Overwrite(slot, row, slotBytes);
        bool isDone = false;
        Task writer = Task.Run(() =>
        {
            for (int round = 0; round < rounds; round++)
                Overwrite(slot, row, slotBytes - 8 * (round % 10));
            Volatile.Write(ref isDone, true);
        });
        int walked = 0;
        while (!Volatile.Read(ref isDone) || walked == 0)
        {
            int bytes = RecordCodec.SizeWithSlack(slot);
            (bytes == slotBytes || bytes <= slotBytes - RecordCodec.HeaderBytes)
                .ShouldBeTrue($"a length of {bytes} leads neither to the next record nor to a padding record");
            walked++;
        }
        await writer;
    }

    private static void Overwrite(byte[] slot, byte[] row, int size)
    {
        int rowBytes = size - RecordCodec.HeaderBytes - 1;
        RecordCodec.WriteOver(slot, new RecordHeader(RecordKind.Put, RecordFlags.None, 0, 0, 1, 1, rowBytes), "k"u8, row.AsSpan(0, rowBytes));
    }
}
