using System.Numerics;
using System.Runtime.InteropServices;
using Torc.Search.Definitions;
using Torc.Search.Tables;

namespace Torc.Search.Vectors;

/// <summary>The vectors of a field by document, as <see cref="VectorCodec"/> prepared them. A document may have several, end to end.</summary>
internal sealed class VectorStore(VectorOptions options)
{
    private readonly Column<Blob> _blobs = new();
    private readonly BlobHeap _heap = new();
    private byte[]? _origin;

    public VectorOptions Options { get; } = options;

    public int VectorBytes { get; } = options.Dimensions * (options.Element == VectorElement.Float64 ? 8 : 4);

    /// <summary>Of one distance, as runs count it.</summary>
    public int Work => 6 + VectorBytes / 128;

    public long Bytes => _heap.Bytes;

    public ReadOnlySpan<byte> this[int id] => _heap[_blobs[id]];

    /// <summary>False if they are the ones that it had.</summary>
    public bool Set(int id, ReadOnlySpan<byte> vectors)
    {
        if (vectors.SequenceEqual(this[id]))
            return false;
        _heap.Free(_blobs[id]);
        _blobs.At(id) = _heap.Add(vectors);
        return true;
    }

    /// <summary>To the nearest vector of the document; NaN when it has none. As in Redis, L2 is squared, and the others are 1 less the product.</summary>
    public double Distance(ReadOnlySpan<byte> from, int id)
    {
        double least = double.NaN;
        for (ReadOnlySpan<byte> rest = this[id]; !rest.IsEmpty; rest = rest[VectorBytes..])
        {
            double distance = Options.Element == VectorElement.Float64 ? Between<double>(from, rest[..VectorBytes]) : Between<float>(from, rest[..VectorBytes]);
            if (!(distance >= least))
                least = double.IsNaN(distance) ? double.PositiveInfinity : distance;
        }
        return least;
    }

    /// <summary>
    /// Whether a vector at this distance from a document's is the same apart from rounding, as multiples of one vector
    /// are for COSINE. An inner product does not tell.
    /// </summary>
    public bool IsRoundingError(int id, double distance) => Options.Metric switch
    {
        VectorMetric.L2 => distance <= 1e-12 * Distance(_origin ??= new byte[VectorBytes], id),
        VectorMetric.Cosine => distance <= (Options.Element == VectorElement.Float64 ? 1e-15 : 5e-7),
        _ => false,
    };

    private T Between<T>(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second)
        where T : struct, INumber<T>
    {
        ReadOnlySpan<T> x = MemoryMarshal.Cast<byte, T>(first), y = MemoryMarshal.Cast<byte, T>(second);
        bool isEuclidean = Options.Metric == VectorMetric.L2;
        Vector<T> sums = Vector<T>.Zero;
        int index = 0;
        for (; index <= x.Length - Vector<T>.Count; index += Vector<T>.Count)
        {
            Vector<T> a = new(x[index..]), b = new(y[index..]);
            sums += isEuclidean ? (a - b) * (a - b) : a * b;
        }
        T sum = Vector.Sum(sums);
        for (; index < x.Length; index++)
            sum += isEuclidean ? (x[index] - y[index]) * (x[index] - y[index]) : x[index] * y[index];
        return isEuclidean ? sum : T.One - sum;
    }
}
