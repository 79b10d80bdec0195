using Torc.Base;
using Torc.Commands.Keys;

namespace Torc.Tests.Commands.Keys;

public class ScanCursorTests
{
    private const ulong Seed = 20_261_221;

    [Theory]
    [InlineData(1)]
    [InlineData(256)]
    [InlineData(16_384)]
    public void Every_cursor_fits_exactly_in_a_double_and_round_trips(int partitions)
    {
        var random = new SeededRandom(Seed);
        for (int i = 0; i < 10_000; i++)
        {
            ulong hash = random.Next();
            var position = new ScanCursor(i == 0 ? partitions - 1 : random.Below(partitions), ScanCursor.Align(hash, partitions));
            position.Hash.ShouldBeLessThanOrEqualTo(hash);
            ulong cursor = position.Encode(partitions);
            cursor.ShouldBeLessThan(1UL << 53);
            ScanCursor.TryDecode(cursor, partitions, out ScanCursor decoded).ShouldBeTrue();
            decoded.ShouldBe(position);
        }
        ScanCursor.TryDecode(0, partitions, out ScanCursor start).ShouldBeTrue();
        start.ShouldBe(default);
    }

    /// <summary>
    /// In Torc's first release, a cursor held 49 bits of the hash, with the partition in the bits above them.
    /// </summary>
    [Fact]
    public void Cursors_in_the_old_format_are_rejected()
    {
        var random = new SeededRandom(Seed);
        int accepted = 0;
        for (int i = 0; i < 100_000; i++)
            accepted += ScanCursor.TryDecode((ulong)random.Below(256) << 49 | random.Next() >> 15, 256, out _) ? 1 : 0;
        accepted.ShouldBeLessThanOrEqualTo(2, $"seed {Seed}");
    }
}
