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
    public async Task Who_walks_past_a_record_that_is_overwritten_comes_to_the_next_one()
    {
        const int placeBytes = 128, rounds = 300_000;
        byte[] place = new byte[placeBytes];
        byte[] row = new byte[placeBytes];
        Overwrite(place, row, placeBytes);
        bool isDone = false;
        Task writer = Task.Run(() =>
        {
            for (int round = 0; round < rounds; round++)
                Overwrite(place, row, placeBytes - 8 * (round % 10));
            Volatile.Write(ref isDone, true);
        });
        int walked = 0;
        while (!Volatile.Read(ref isDone) || walked == 0)
        {
            int bytes = RecordCodec.PlaceBytes(place);
            (bytes == placeBytes || bytes <= placeBytes - RecordCodec.HeaderBytes)
                .ShouldBeTrue($"a length of {bytes} leads neither to the next record nor to a padding record");
            walked++;
        }
        await writer;
    }

    private static void Overwrite(byte[] place, byte[] row, int size)
    {
        int rowBytes = size - RecordCodec.HeaderBytes - 1;
        RecordCodec.WriteOver(place, new RecordHeader(RecordKind.Put, RecordFlags.None, 0, 0, 1, 1, rowBytes), "k"u8, row.AsSpan(0, rowBytes));
    }
}
