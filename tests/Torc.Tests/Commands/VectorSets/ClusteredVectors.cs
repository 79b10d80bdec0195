using System.Runtime.InteropServices;
using System.Text;
using Torc.Base;

namespace Torc.Tests.Commands.VectorSets;

/// <summary>Draws vectors around a few centers, as real embeddings are.</summary>
internal sealed class ClusteredVectors(SeededRandom random, int dimensions, int clusters = 20)
{
    private readonly float[][] _centers =
        [.. Enumerable.Range(0, clusters).Select(_ => Around(random, new float[dimensions], spread: 1))];

    public float[] Next() => Around(random, _centers[random.Below(clusters)], spread: 0.4);

    /// <summary>The argument of FP32, with one character for each byte.</summary>
    public static string Blob(float[] vector) => Encoding.Latin1.GetString(MemoryMarshal.AsBytes(vector.AsSpan()));

    public static double Cosine(float[] first, float[] second) =>
        Dot(first, second) / Math.Sqrt(Dot(first, first) * Dot(second, second));

    private static double Dot(float[] first, float[] second)
    {
        double sum = 0;
        for (int at = 0; at < first.Length; at++)
            sum += (double)first[at] * second[at];
        return sum;
    }

    private static float[] Around(SeededRandom random, float[] center, double spread) =>
        Array.ConvertAll(center, value => (float)(value + (spread * (random.NextDouble() - 0.5))));
}
