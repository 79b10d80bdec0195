using Torc.Base;
using Torc.Core.Repair;
using Version = Torc.Core.Clocks.Version;

namespace Torc.Tests.Core.Repair;

public sealed class RangeListingTests
{
    [Fact]
    public void A_listing_round_trips_sorted_by_hash_and_key()
    {
        using RangeListing listing = Sample();
        using var bytes = new ByteWriter();
        listing.Encode(bytes);
        using var read = new RangeListing();
        read.TryDecode(bytes.Written, 0, 0).ShouldBeTrue();
        read.Count.ShouldBe(20);
        for (int index = 0; index < 20; index++)
        {
            read.KeyOf(index).SequenceEqual(listing.KeyOf(index)).ShouldBeTrue();
            (read[index].Hash, read[index].MaxVersion, read[index].Digest).ShouldBe((listing[index].Hash, listing[index].MaxVersion, listing[index].Digest));
            if (index > 0)
                read[index].Hash.ShouldBeGreaterThan(read[index - 1].Hash);
        }
    }

    [Fact]
    public void Truncated_duplicate_or_out_of_range_entries_are_refused()
    {
        using RangeListing listing = Sample();
        using var bytes = new ByteWriter();
        listing.Encode(bytes);
        using var read = new RangeListing();
        for (int length = 0; length < bytes.Length; length++)
        {
            read.TryDecode(bytes.Written[..length], 0, 0).ShouldBeFalse($"length {length}");
            read.Count.ShouldBe(0);
        }
        read.TryDecode(bytes.Written, listing[0].Hash + 1, 0).ShouldBeFalse("before the range");
        read.TryDecode(bytes.Written, 0, listing[19].Hash).ShouldBeFalse("after the range");
        read.TryDecode(bytes.Written, listing[0].Hash, listing[19].Hash + 1).ShouldBeTrue();

        using var duplicates = new RangeListing();
        duplicates.Add(StableHash.Hash64("a"u8), "a"u8, new Version(1, 1), 5);
        duplicates.Add(StableHash.Hash64("a"u8), "a"u8, new Version(1, 1), 5);
        bytes.Clear();
        duplicates.Encode(bytes);
        read.TryDecode(bytes.Written, 0, 0).ShouldBeFalse("twice the same key");
    }

    [Fact]
    public void The_number_of_entries_is_limited()
    {
        using var listing = new RangeListing();
        for (int count = 0; count < RangeListing.EntriesMax; count++)
            listing.Add(1, "k"u8, new Version(1, 1), 1).ShouldBeTrue();
        listing.Add(1, "k"u8, new Version(1, 1), 1).ShouldBeFalse();
    }

    [Theory]
    [InlineData(5, 9, 5, true)]
    [InlineData(5, 9, 9, false)]
    [InlineData(5, 9, 4, false)]
    [InlineData(5, 0, ulong.MaxValue, true)]
    [InlineData(0, 0, 0, true)]
    public void Ranges_are_half_open_and_an_end_of_zero_means_unbounded(ulong from, ulong end, ulong hash, bool contains) =>
        HashRange.Contains(from, end, hash).ShouldBe(contains);

    private static RangeListing Sample()
    {
        var listing = new RangeListing();
        for (int number = 0; number < 20; number++)
        {
            byte[] key = BitConverter.GetBytes(number);
            listing.Add(StableHash.Hash64(key), key, new Version((ulong)number + 1, 1), (ulong)number * 7);
        }
        listing.Sort();
        return listing;
    }
}
