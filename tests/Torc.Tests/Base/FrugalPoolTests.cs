using Torc.Base;

namespace Torc.Tests.Base;

public sealed class FrugalPoolTests
{
    [Theory]
    [InlineData(FrugalPool.LengthMin)]
    [InlineData(1 << 20)]
    [InlineData((4 << 20) + 40)]
    [InlineData((16 << 20) + 40)]
    public void A_new_array_is_at_most_an_eighth_longer_than_requested(int length) =>
        new FrugalPool().Rent(length).Length.ShouldBeInRange(length, length + (length / 8));

    [Fact]
    public void The_pool_keeps_only_the_two_longest_arrays_of_a_size_class()
    {
        var pool = new FrugalPool();
        byte[][] arrays = [pool.Rent(1_100_000), pool.Rent(1_900_000), pool.Rent(1_500_000)];
        Array.ForEach(arrays, pool.Return);

        pool.Rent(1_100_000).ShouldBeSameAs(arrays[1]);
        pool.Rent(1_800_000).ShouldNotBeSameAs(arrays[2]);
        pool.Rent(1_100_000).ShouldBeSameAs(arrays[2]);
        pool.Rent(1_100_000).ShouldNotBeSameAs(arrays[0]);
    }

    [Fact]
    public void An_array_of_more_than_8_MB_is_not_kept()
    {
        var pool = new FrugalPool();
        byte[] array = pool.Rent((8 << 20) + 1);
        pool.Return(array);

        pool.Rent(array.Length).ShouldNotBeSameAs(array);
    }
}
