using System.Runtime.InteropServices;
using Torc.Search.Definitions;
using Torc.Search.Vectors;

namespace Torc.Tests.Search;

public sealed class VectorStoreTests
{
    /// <summary>One inner product adds positive to negative infinity, which gives NaN.</summary>
    [Theory]
    [InlineData(new[] { 1, 1, 3e38f, -3e38f })]
    [InlineData(new[] { 3e38f, -3e38f, 1, 1 })]
    public void A_distance_that_overflows_does_not_hide_the_other_vectors_of_a_document(float[] twoVectors)
    {
        var store = new VectorStore(
            new VectorOptions(VectorAlgorithm.Flat, VectorElement.Float32, Dimensions: 2, VectorMetric.Ip, 0, 0, 0));
        store.Set(0, MemoryMarshal.AsBytes<float>(twoVectors));

        store.Distance(MemoryMarshal.AsBytes<float>([2, 2]), 0).ShouldBe(1 - 4);
    }
}
